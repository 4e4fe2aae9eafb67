//! What share groups got. A record of a program's group counts as processed when a leader has taken its acceptance.

use std::collections::BTreeSet;

use trial_model::{
    protocol::share::RecordState,
    time::Instant,
    units::{GroupId, Offset},
};

use super::{Examples, GroupTotal, Waits, groups::Repeated};
use crate::judge::{history::SendOutcome, scene::Scene};

/// The totals of all share groups.
pub(super) fn groups(scene: Scene<'_>) -> impl Iterator<Item = (GroupTotal, Examples)> {
    let own = scene.setup.clients.iter().filter_map(|it| Some(&it.shares.as_ref()?.0));
    let ids: BTreeSet<&GroupId> = own.chain(scene.cluster.shares.groups().map(|(id, _)| id)).collect();
    ids.into_iter().map(move |id| total_of(scene, id))
}

fn total_of(scene: Scene<'_>, id: &GroupId) -> (GroupTotal, Examples) {
    let (history, cluster) = (scene.history, scene.cluster);
    let own = scene.setup.clients.iter().filter_map(|it| it.shares.as_ref().filter(|(group, _)| group == id));
    let topics: BTreeSet<&str> = own.map(|(_, topic)| topic.as_str()).collect();
    let logs = cluster.shares.groups().filter(|(group, _)| *group == id).flat_map(|(_, logs)| logs.values());
    let began =
        logs.filter_map(|it| it.records.values().map(|it| it.delivered_at).min()).min().unwrap_or_default();
    let (mut total, mut examples) =
        (GroupTotal { group: id.to_string(), ..GroupTotal::default() }, Examples::default());
    let (mut waits, mut longest) = (Vec::new(), 0);
    for (nth, sent) in (0..).zip(&history.records) {
        let partition = history.partitions[sent.place as usize].id;
        let log = cluster.shares.log(id, partition);
        let is_read =
            log.is_some() || cluster.topic_name(partition.topic).is_some_and(|it| topics.contains(it));
        let counts = sent.outcome == SendOutcome::Acked && !history.is_auditor(sent.node) && is_read;
        let Some(Offset(offset)) = sent.acked_at.filter(|_| counts) else { continue };
        let record = log.and_then(|it| it.records.get(&offset)).copied().unwrap_or_default();
        let is_accepted = record.ended == Some(RecordState::Acknowledged);
        let (times, at) =
            if topics.is_empty() { (is_accepted.into(), record.delivered_at) } else { record.processed };
        if !history.is_for_all(sent) {
            total.aborted += u64::from(times);
            continue;
        }
        total.redelivered += u64::from(record.deliveries.saturating_sub(1));
        let is_gone =
            cluster.partition(partition).is_some_and(|it| it.deleted || offset < it.committed_log.start.0);
        let missed = match times {
            0 if record.ended.is_some() => &mut total.given_up,
            0 if is_gone => &mut total.deleted,
            0 if sent.audited && log.is_some_and(|it| offset < it.began) => &mut total.skipped,
            0 => {
                // A record that is lost, or compacted away, is not waited for.
                total.lag += u64::from(sent.audited);
                continue;
            }
            _ => {
                (total.processed, total.again) = (total.processed + 1, total.again + u64::from(times - 1));
                examples.again =
                    examples.again.or((times > 1).then_some(Repeated { read: nth, origin: nth }));
                let wait = at.0.saturating_sub(Instant::max(sent.at, began).0);
                waits.push(wait);
                if wait > longest {
                    (longest, examples.slowest, examples.slowest_at) = (wait, Some(nth), at);
                }
                continue;
            }
        };
        *missed += 1;
        examples.missed.get_or_insert(nth);
    }
    (GroupTotal { waits: Waits::of(waits), ..total }, examples)
}
