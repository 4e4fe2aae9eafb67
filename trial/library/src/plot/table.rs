//! The figures of a plot as CSV, a row for each value.

use std::fmt::Write as _;

use trial_sim::judge::totals::timeline::MarkKind;

use super::run::{PlottedRun, failure_names};
use crate::{escape::csv::cell, report::words::seconds};

/// The table of one run or of two. A mark has no value.
pub fn csv(runs: &[PlottedRun<'_>]) -> String {
    let mut out = String::from("run,from_s,until_s,figure,of,value\n");
    for (run, timeline) in ["A", "B"].into_iter().zip(runs.iter().map(|it| &it.summary.timeline)) {
        let mut row = |(from, until): (u64, u64), figure: &str, of: &str, value: String| {
            let _ = writeln!(
                out,
                "{run},{},{},{figure},{},{value}",
                seconds(from, 3),
                seconds(until, 3),
                cell(of)
            );
        };
        for (nth, (short, leaderless)) in timeline.short_isr.iter().zip(&timeline.leaderless).enumerate() {
            let from = nth as u64 * timeline.step;
            let during = (from, timeline.ended.min(from + timeline.step));
            for it in &timeline.clients {
                let (done, wait) = if it.is_reader {
                    ("processed", "end_to_end_latency")
                } else {
                    ("acknowledged", "produce_latency")
                };
                row(during, done, &it.name, it.done[nth].to_string());
                let waits = it.waits[nth]
                    .iter()
                    .flat_map(|it| [("p50", it.median), ("p99", it.p99), ("max", it.longest)]);
                waits.for_each(|(figure, nanos)| {
                    row(during, &format!("{wait}_{figure}_s"), &it.name, seconds(nanos, 6))
                });
                it.lag.get(nth).into_iter().for_each(|lag| row(during, "lag", &it.name, lag.to_string()));
            }
            row(during, "partitions_without_full_isr", "", short.to_string());
            row(during, "partitions_without_leader", "", leaderless.to_string());
            row(during, "partitions_under_replicated", "", timeline.under_replicated[nth].to_string());
            row(during, "partitions_under_min_isr", "", timeline.under_min_isr[nth].to_string());
            row(during, "partitions_offline", "", timeline.offline[nth].to_string());
            for it in &timeline.failures {
                row(during, failure_names(it.kind).0, &it.client, it.records[nth].to_string());
            }
            for it in &timeline.disks {
                row(during, "disk_bytes", &it.node, it.used[nth].to_string());
            }
        }
        for mark in &timeline.marks {
            let figure = match mark.kind {
                MarkKind::Fault => "fault",
                MarkKind::Exit => "server_exit",
                MarkKind::Kill => "kubelet_kill",
                MarkKind::NoController => "no_active_controller",
                MarkKind::Election => "new_leader",
                MarkKind::Rebalance => "rebalance",
            };
            row((mark.from, mark.until), figure, &mark.name, String::new());
        }
    }
    out
}
