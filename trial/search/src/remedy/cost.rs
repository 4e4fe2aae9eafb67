//! What a setting costs: its runs compared with the same runs without it.

use trial_sim::judge::totals::{ClientTotals, Waits};

use crate::report::words::{brief, counted, grouped};

/// How much a setting costs, in words and as a rank.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Cost {
    /// What gets worse, the worst first. Empty if nothing does.
    pub told: Vec<String>,
    /// How bad it is.
    pub weight: Weight,
}

/// How bad the cost of a setting is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Weight {
    /// Clients notice nothing.
    #[default]
    Nothing,
    /// Clients wait for longer.
    Slower,
    /// Records are refused, lost, repeated or skipped that were not without the setting, or a check fails.
    Harm,
    /// Clients hardly get anything done or skip their work, so the requirement only seems to hold.
    Idle,
}

/// What the clients of several runs got, added up.
#[derive(Clone, Debug, Default)]
struct Sums {
    acknowledged: u64,
    refused: u64,
    lost: u64,
    processed: u64,
    again: u64,
    missed: u64,
    /// For each run the p50 produce latency for acknowledgements without a fault, then the longest one during faults.
    waits: [Vec<u64>; 2],
    /// For each run the median and the longest time until a record was processed.
    delays: [Vec<u64>; 2],
}

impl Sums {
    fn of<'a>(runs: impl Iterator<Item = &'a ClientTotals>) -> Sums {
        let mut sums = Sums::default();
        for run in runs.flat_map(|run| [Some(run), run.mirror.as_ref().map(|it| &it.clients)]).flatten() {
            for it in &run.producers {
                sums.acknowledged += it.acknowledged;
                sums.refused += it.refused + it.unanswered;
                sums.lost += it.lost;
            }
            for it in &run.groups {
                sums.processed += it.processed;
                sums.again += it.again;
                sums.missed += it.deleted + it.skipped;
            }
            let figures = |all: Vec<Waits>| (all.iter().map(|it| it.median).max(), longest(&all));
            let calm = figures(run.producers.iter().filter_map(|it| it.waits).collect());
            let in_faults = figures(run.producers.iter().filter_map(|it| it.waits_in_faults).collect());
            let delays = figures(run.groups.iter().filter_map(|it| it.waits).collect());
            sums.waits[0].extend(calm.0);
            sums.waits[1].extend(in_faults.1.max(calm.1));
            sums.delays[0].extend(delays.0);
            sums.delays[1].extend(delays.1);
        }
        sums
    }
}

fn longest(all: &[Waits]) -> Option<u64> {
    all.iter().map(|it| it.longest).max()
}

/// The middle of a list. Zero if it is empty.
fn middle(values: &[u64]) -> u64 {
    let mut sorted = values.to_vec();
    sorted.sort_unstable();
    sorted.get(sorted.len() / 2).copied().unwrap_or(0)
}

const MILLISECOND: u64 = 1_000_000;
const SECOND: u64 = 1_000 * MILLISECOND;

/// Compares runs with a setting with the same runs without it. `broken` are the checks and requirements that only the
/// runs with the setting violate, and in how many runs.
pub fn compare<'a>(
    runs: impl Iterator<Item = (&'a ClientTotals, &'a ClientTotals)>,
    broken: &[(&str, usize)],
) -> Cost {
    let (before, after): (Vec<_>, Vec<_>) = runs.unzip();
    let (before, after) = (Sums::of(before.into_iter()), Sums::of(after.into_iter()));
    let mut cost = Cost::default();
    let mut add = |weight: Weight, text: String| {
        cost.weight = cost.weight.max(weight);
        cost.told.push(text);
    };
    let sent = after.acknowledged + after.refused;
    if after.acknowledged * 2 < before.acknowledged {
        let (now, once) = (grouped(after.acknowledged), grouped(before.acknowledged));
        add(Weight::Idle, format!("only {now} records are written, not {once}"));
    } else if after.refused > before.refused {
        add(Weight::Harm, format!("{} of {} writes fail", grouped(after.refused), grouped(sent)));
    }
    let skips =
        after.missed > before.missed * 2 + after.processed / 100 && after.processed < before.processed;
    if skips || after.processed * 2 < before.processed {
        let (now, once) = (grouped(after.processed), grouped(before.processed));
        add(Weight::Idle, format!("only {now} records are processed, not {once}"));
    }
    // A record that is no longer lost or deleted can be processed again.
    let kept = (before.lost + before.missed).saturating_sub(after.lost + after.missed);
    for (before, after, what) in [
        (before.lost, after.lost, "lost"),
        (before.missed, after.missed, "never processed"),
        (before.again + kept, after.again, "reprocessed"),
    ] {
        if after > before {
            add(Weight::Harm, format!("{} more records are {what}", grouped(after - before)));
        }
    }
    for (name, runs) in broken {
        add(Weight::Harm, format!("{name} fails in {}", counted(*runs, "run")));
    }
    for (before, after, least, what) in [
        (&before.waits[0], &after.waits[0], MILLISECOND, "p50 produce latency"),
        (&before.waits[1], &after.waits[1], SECOND, "max produce latency"),
        (&before.delays[0], &after.delays[0], MILLISECOND, "p50 end-to-end latency"),
        (&before.delays[1], &after.delays[1], SECOND, "max end-to-end latency"),
    ] {
        let (before, after) = (middle(before), middle(after));
        // A fifth more can be chance.
        if before > 0 && after > before + least && after > before + before / 5 {
            add(Weight::Slower, format!("{what} {} → {}", brief(before), brief(after)));
        }
    }
    cost
}

#[cfg(test)]
mod tests {
    use trial_sim::judge::totals::{GroupTotal, ProducerTotal};

    use super::*;

    fn run(acknowledged: u64, refused: u64, median: u64, again: u64) -> ClientTotals {
        let waits = Some(Waits { records: acknowledged, median, p99: median, longest: median });
        let shop =
            ProducerTotal { client: "shop".into(), acknowledged, refused, waits, ..ProducerTotal::default() };
        let billing =
            GroupTotal { group: "billing".into(), processed: acknowledged, again, ..GroupTotal::default() };
        ClientTotals { producers: vec![shop], groups: vec![billing], ..ClientTotals::default() }
    }

    #[test]
    fn a_cost_is_what_gets_worse() {
        let before = run(1_000, 0, 4_000_000, 3);
        let cost = |after: ClientTotals| compare([(&before, &after), (&before, &after)].into_iter(), &[]);
        assert_eq!(cost(run(1_000, 0, 4_100_000, 0)), Cost::default());
        let slower = cost(run(1_000, 0, 9_000_000, 3));
        assert_eq!(
            (slower.weight, &slower.told[..]),
            (Weight::Slower, &["p50 produce latency 4.0 ms → 9.0 ms".into()][..])
        );
        let refusing = cost(run(900, 100, 4_000_000, 5));
        assert_eq!(refusing.weight, Weight::Harm);
        assert_eq!(refusing.told, ["200 of 2,000 writes fail", "4 more records are reprocessed"]);
    }

    /// Nothing is lost where nothing is written.
    #[test]
    fn clients_that_stand_still_are_the_worst_cost() {
        let (before, after) = (run(1_000, 0, 4_000_000, 0), run(30, 0, 4_000_000, 0));
        let cost = compare([(&before, &after)].into_iter(), &[("lag", 1)]);
        assert_eq!(cost.weight, Weight::Idle);
        assert_eq!(cost.told[0], "only 30 records are written, not 1,000");
    }
}
