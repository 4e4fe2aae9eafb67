//! The values to try for a setting: Kafka's default, what the run needed, and growing steps.

use serde_json::{Value, json};
use trial_sim::acted::{Adjustment, SettingScope};

use super::{
    knobs::Knob,
    margin::longest_outage,
    places::{default_of, plain},
    relations::bound,
};
use crate::scenario::{
    Scenario,
    file::Actor,
    values::{Bandwidth, Size, Span},
};

/// Values from here on may stand for "no limit".
const UNLIMITED: i64 = i32::MAX as i64;

/// How a number is written.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Notation {
    Number,
    Span,
    Size,
    Bandwidth,
}

/// A value as a number. A span counts in milliseconds, and -1 is the highest number.
fn parse(text: &str) -> Option<(i64, Notation)> {
    if let Ok(number) = text.trim().parse::<i64>() {
        return Some((if number < 0 { i64::MAX } else { number }, Notation::Number));
    }
    let span = text.parse::<Span>().map(|it| (it.nanos() / 1_000_000, Notation::Span));
    let size = span.or_else(|_| text.parse::<Size>().map(|it| (it.0, Notation::Size)));
    let (number, notation) =
        size.or_else(|_| text.parse::<Bandwidth>().map(|it| (it.0, Notation::Bandwidth))).ok()?;
    Some((i64::try_from(number).ok()?, notation))
}

fn written(number: i64, notation: Notation) -> String {
    let number = number.unsigned_abs();
    plain(&match notation {
        Notation::Number => json!(number),
        Notation::Span => json!(Span::millis(number)),
        Notation::Size => json!(Size(number)),
        Notation::Bandwidth => json!(Bandwidth(number)),
    })
}

/// Whether the second value is higher than the first. `None` unless both are numbers.
pub fn rises(from: &str, to: &str) -> Option<bool> {
    Some(parse(to)?.0 > parse(from)?.0)
}

/// Rounds down to a number that a person would write: 15,000 or 600.
fn round(number: i64) -> i64 {
    let unit = 10_i64.pow(number.max(1).ilog10());
    let unit = if number / unit == 1 { (unit / 2).max(1) } else { unit };
    number / unit * unit
}

/// The values for a setting, in the order in which they are tried.
pub fn ladder(knob: &Knob, scenario: &Scenario, tree: &Value) -> Vec<String> {
    let default = default_of(knob.scope(), &knob.key).filter(|it| *it != knob.value);
    let mut all: Vec<String> = match (&knob.helps, parse(&knob.value)) {
        (Adjustment::To(value), _) => vec![value.to_string()],
        (_, None) => {
            knob.value.parse::<bool>().map(|it| (!it).to_string()).ok().or(default).into_iter().collect()
        }
        (helps, Some((now, notation))) => {
            let to_default = default.as_ref().and_then(|it| rises(&knob.value, it));
            let directions = match helps {
                Adjustment::Raise => vec![true],
                Adjustment::Lower => vec![false],
                _ => vec![to_default == Some(true), to_default != Some(true)],
            };
            let mut all = Vec::new();
            for up in directions {
                if is_replica_count(&knob.key) {
                    let most = i64::from(scenario.topology.brokers);
                    let counts: Vec<i64> = match up {
                        true if knob.key.ends_with("factor") => {
                            (now.saturating_add(1)..=most.min(3)).rev().collect()
                        }
                        true => (now.saturating_add(1)..=most.min(3)).collect(),
                        false => (1..now.min(most + 1).min(4)).rev().collect(),
                    };
                    all.extend(counts.iter().map(i64::to_string));
                    continue;
                }
                let default = default.clone().filter(|_| to_default.is_none_or(|it| it == up));
                let from = default.as_deref().and_then(parse).map_or(now, |it| it.0);
                let mut numbers = steps(knob, scenario, from, notation, up);
                // The value that the brokers still accept comes before those for which their limit has to move.
                if let Some((_, limit)) = bound(tree, &knob.places[0], &knob.key, up)
                    && (limit > from) == up
                    && let Some(nth) = numbers.iter().position(|it| (*it > limit) == up)
                {
                    numbers.insert(nth, limit);
                }
                // The default may go too far.
                if from.max(now) < UNLIMITED && from.max(now) > 3 * from.min(now) {
                    let middle = (from.max(1) * now.max(1)).isqrt();
                    numbers.insert(numbers.len().min(1), round((middle * from.max(1)).isqrt()));
                    numbers.insert(numbers.len().min(3), round(middle));
                }
                all.extend(default);
                all.extend(numbers.into_iter().map(|it| written(it, notation)));
            }
            all
        }
    };
    let mut seen = std::collections::BTreeSet::from([knob.value.clone()]);
    all.retain(|it| seen.insert(it.clone()));
    all
}

/// Whether a key counts the replicas of a partition.
pub fn is_replica_count(key: &str) -> bool {
    ["min.insync.replicas", "min.isr", "replication.factor"].iter().any(|it| key.ends_with(it))
}

/// Growing steps away from `from`. They reach as far as the scenario's outages, records and disks need.
fn steps(knob: &Knob, scenario: &Scenario, from: i64, notation: Notation, up: bool) -> Vec<i64> {
    let key = knob.key.as_str();
    let millis: Option<i64> = match key.rsplit('.').next() {
        _ if notation == Notation::Span => Some(1),
        Some("ms" | "tickTime") => Some(1),
        Some("seconds") => Some(1_000),
        Some("minutes") => Some(60_000),
        Some("hours") => Some(3_600_000),
        _ => None,
    };
    let whole = |number: u128| i64::try_from(number).unwrap_or(i64::MAX);
    let run = whole(scenario.phases.chaos.0.as_millis());
    let is_size = ["bytes", "size", "memory", "rate"].iter().any(|it| key.contains(it));
    // A retention of 30 days, or of 10 GB, is a limit.
    let has_no_limit = from == UNLIMITED || from > i64::MAX / 1_000;
    let mut all: Vec<i64> = match (up, millis) {
        (true, _) if key.ends_with("partitions") || has_no_limit && notation == Notation::Number => {
            Vec::new()
        }
        (true, Some(unit)) => {
            let needed = longest_outage(scenario).map_or(run, |it| whole(it.as_millis())) / unit;
            let from = if from == 0 { (needed / 10).max(1) } else { from };
            let far = Some(needed.saturating_mul(5)).filter(|it| *it / 20 >= from);
            [3, 10].into_iter().map(|by| from.saturating_mul(by)).chain(far).collect()
        }
        (true, None) => {
            let sizes = scenario.workload.iter().filter_map(|it| match it {
                Actor::Producer(it) if is_size => Some(whole(it.size.0.into())),
                _ => None,
            });
            let from = from.max(sizes.max().unwrap_or(1));
            let count = if is_size || knob.scope() == SettingScope::Scenario { 3 } else { 2 };
            [3, 10, 100].into_iter().take(count).map(|by| from.saturating_mul(by)).collect()
        }
        (false, Some(unit)) => {
            // All times that outlast the run have the same effect.
            let from = if from / 3 > run / unit { run / unit } else { from };
            let mut all = vec![from / 3, from / 10, from / 30, from / 100];
            // A shorter timer would only keep its node busy.
            all.retain(|it| it.saturating_mul(unit) >= 10);
            all.extend((key.contains("linger") || key.contains("delay")).then_some(0));
            all
        }
        (false, None) => {
            let partitions: u64 =
                scenario.topology.topics.iter().map(|it| u64::from(it.partition_count())).sum();
            let room = scenario.topology.disk.capacity.filter(|_| is_size);
            let from = room.map_or(from, |it| from.min(whole((it.0 / partitions.max(1)).into())));
            let least = if is_size { 1_000 } else { 1 };
            match from {
                _ if from <= least => Vec::new(),
                UNLIMITED.. if room.is_none() => Vec::new(),
                _ => [3, 10, 100].into_iter().map(|by| (from / by).max(least)).collect(),
            }
        }
    };
    all.iter_mut().for_each(|it| *it = round(*it));
    all
}
