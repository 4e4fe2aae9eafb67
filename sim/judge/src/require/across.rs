//! The requirements that two clusters meet or break together: `no_loss`, `no_gaps` and `no_duplicate_processing`.

use trial_model::config::MirrorConfig;
use trial_scenario::words::{are, grouped};
use trial_trace::names::MIRROR;

use super::listed;
use crate::{
    findings::Finding,
    found::{Label, Violation},
    totals::{MirrorTotal, MovedGroup},
};

/// The requirements that are broken. `read_committed` is the isolation level of the mirror.
pub(crate) fn across_clusters(
    total: &MirrorTotal,
    config: &MirrorConfig,
    read_committed: bool,
) -> Vec<Violation> {
    [lost(total), gaps(total, config), repeats(total, config, read_committed)]
        .into_iter()
        .flatten()
        .map(|it| it.by(MIRROR))
        .collect()
}

fn lost(total: &MirrorTotal) -> Option<Violation> {
    let first = total.missing.first()?;
    let records = are(total.missing.iter().map(|it| it.records).sum(), "acknowledged record");
    let places = total.missing.iter().map(|it| format!("{} @{}..{}", it.partition, it.first, it.end));
    let headline = format!("{records} missing in the cluster {}", total.target);
    let violation = Violation::new(Finding::RecordsNotMirrored, headline);
    Some(
        violation
            .line(Label::Lost, listed(&places.collect::<Vec<_>>()))
            .line(Label::Cause, first.cause.clone()),
    )
}

/// The groups for which `count` is not zero, the sum, and their names.
fn affected(total: &MirrorTotal, count: fn(&MovedGroup) -> u64) -> (Vec<&MovedGroup>, u64, String) {
    let groups: Vec<&MovedGroup> = total.groups.iter().filter(|it| count(it) > 0).collect();
    let names: Vec<String> = groups.iter().map(|it| it.group.clone()).collect();
    let sum = groups.iter().map(|it| count(it)).sum();
    (groups, sum, listed(&names))
}

fn gaps(total: &MirrorTotal, config: &MirrorConfig) -> Option<Violation> {
    let (groups, records, by) = affected(total, |it| it.missing + it.skipped);
    let headline = format!("{} processed by {by} in neither cluster", are(records, "record"));
    let mut violation = Violation::new(Finding::RecordsNeverProcessedAnywhere, headline);
    for it in groups.iter().take(3) {
        let text = match (it.skipped, unsynced(it, config)) {
            (0, _) => format!("{} are missing in {}", grouped(it.missing), total.target),
            (skipped, None) => format!("{} are behind its position in {}", grouped(skipped), total.target),
            (skipped, Some(why)) => {
                format!("skipped {}: it began by auto.offset.reset, {why}", grouped(skipped))
            }
        };
        violation = violation.line(Label::Group, format!("{}  {text}", it.group));
    }
    (records > 0).then_some(violation)
}

fn repeats(total: &MirrorTotal, config: &MirrorConfig, read_committed: bool) -> Option<Violation> {
    let (groups, _, by) = affected(total, |it| it.again + it.aborted);
    let first = groups.first()?;
    let headline = match affected(total, |it| it.again).1 {
        0 => format!(
            "{} processed by {by}, although their transactions were aborted",
            are(first.aborted, "record")
        ),
        again => format!("{} reprocessed by {by} in the cluster {}", are(again, "record"), total.target),
    };
    let mut violation = Violation::new(Finding::RecordsProcessedInBothClusters, headline);
    if first.aborted > 0 {
        let why = match read_committed {
            true => "the source has returned aborted records to the mirror as committed",
            false => "the mirror copies aborted records: it does not use isolation.level=read_committed",
        };
        violation = violation.line(Label::Cause, why.into());
    }
    if total.again > 0 {
        let why =
            format!("{} copied twice, after a retry or a restart of the mirror", are(total.again, "record"));
        violation = violation.line(Label::Cause, why);
    }
    for it in groups.iter().filter(|it| it.has_moved && it.again > 0).take(3) {
        let text = match unsynced(it, config) {
            Some(why) => format!("began at the start, {why}"),
            None => {
                "began at translated offsets, which lag by offset.lag.max and the mirror's intervals".into()
            }
        };
        violation = violation.line(Label::Group, format!("{}  {text}", it.group));
    }
    Some(violation)
}

/// Why a group had no offsets in the target. `None` if it had some.
fn unsynced(group: &MovedGroup, config: &MirrorConfig) -> Option<&'static str> {
    Some(match group {
        MovedGroup { is_synced: true, .. } => return None,
        _ if !config.sync_group_offsets_enabled => "as sync.group.offsets.enabled is false",
        _ if !config.translates(&group.group) => "as the mirror's settings leave the group out",
        MovedGroup { is_translated: true, .. } => "as sync.group.offsets.interval.seconds had not passed",
        _ => "as it had no checkpoint (refresh.groups.interval.seconds, emit.checkpoints.interval.seconds)",
    })
}
