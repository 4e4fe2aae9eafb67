//! Compares what the clients of two runs got.

use trial_sim::judge::totals::{ClientTotals, Waits};

use crate::{
    explain::sheet::Sheet,
    report::words::{brief, grouped},
};

/// The figures that differ, by client.
pub fn clients_apart(runs: [&ClientTotals; 2]) -> Sheet {
    let mut rows: Vec<(String, Vec<Option<String>>)> = Vec::new();
    for (nth, run) in runs.into_iter().enumerate() {
        let mut put = |client: &str, counts: &[(&str, u64)], (name, waits): (&str, Option<Waits>)| {
            let times =
                waits.into_iter().flat_map(|it| [("p50", it.median), ("p99", it.p99), ("max", it.longest)]);
            let times = times.map(|(what, nanos)| (format!("{client} {name}, {what}"), brief(nanos)));
            for (key, value) in
                counts.iter().map(|(what, count)| (format!("{client} {what}"), grouped(*count))).chain(times)
            {
                let row = rows.iter().position(|it| it.0 == key).unwrap_or_else(|| {
                    rows.push((key, vec![None; 2]));
                    rows.len() - 1
                });
                rows[row].1[nth] = Some(value);
            }
        };
        for it in &run.producers {
            let counts = [
                ("acknowledged", it.acknowledged),
                ("lost", it.lost),
                ("failed", it.refused),
                ("unanswered", it.unanswered),
            ];
            put(&it.client, &counts, ("produce latency", it.overall()));
        }
        for it in &run.groups {
            let counts = [
                ("processed", it.processed),
                ("reprocessed", it.again),
                ("never processed", it.deleted + it.skipped),
                ("left", it.lag),
            ];
            put(&it.group, &counts, ("end-to-end latency", it.waits));
        }
    }
    rows.retain(|(_, values)| values[0] != values[1]);
    Sheet { columns: vec!["A".into(), "B".into()], rows }
}
