//! The lines about a mirror: what it has brought to the target cluster, and what groups got in both clusters together.

use trial_sim::judge::totals::{MirrorTotal, MovedGroup};

use super::{
    clients::{self, counts, times},
    words::grouped,
};

/// The lines, without indentation. They follow those about the clients of the first cluster.
pub fn lines(it: &MirrorTotal) -> Vec<String> {
    let missing = it.missing.iter().map(|it| it.records).sum();
    let more =
        counts(&[(missing, "missing"), (it.again, "copied again"), (it.aborted, "of aborted transactions")]);
    let waits = it.waits.map_or(String::new(), |waits| format!("; replication latency p50 {}", times(waits)));
    let mut mirror = vec![format!("{} copied{more}{waits}", grouped(it.copied))];
    mirror.extend(it.failed.map(|error| format!("its task failed with {error}")));
    let groups = it.groups.iter().take(clients::TOLD).map(|it| (it.group.as_str(), vec![group(it)]));
    let both = clients::table([(trial_model::mirror::NAME, mirror)].into_iter().chain(groups).collect());
    let mut lines = Vec::new();
    let sections =
        [(format!("in the cluster {}:", it.other), clients::lines(&it.clients)), ("in both:".into(), both)];
    for (title, told) in sections.into_iter().filter(|(_, told)| !told.is_empty()) {
        lines.push(title);
        lines.extend(told.iter().map(|line| format!("  {line}")));
    }
    lines
}

fn group(it: &MovedGroup) -> String {
    let more = counts(&[
        (it.again, "reprocessed"),
        (it.aborted, "of aborted transactions"),
        (it.missing, "never copied"),
        (it.skipped, "skipped"),
    ]);
    format!("{} of the source's records processed{more}", grouped(it.processed))
}
