//! Joins the summaries of a campaign's shards into one.

use std::collections::{BTreeMap, BTreeSet};

use super::{Bucket, CampaignSummary, ScenarioRuns, base_text, cost::CpuTime};
use crate::search::one_bug::KindsSeen;

/// Why summaries cannot be joined, as a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JoinError(pub String);

/// Joins the summaries of shards. Each comes with the path that it was read from.
///
/// Refuses shards of different campaigns, and a shard that occurs twice. Missing shards are allowed;
/// [`CampaignSummary::missing`] names them. For each kind of failure the run that shows it best is kept, and kinds
/// that come from one bug are joined as in one campaign. The second result says for each bucket which part its run is from.
pub fn join(parts: &[(String, CampaignSummary)]) -> Result<(CampaignSummary, Vec<usize>), JoinError> {
    let Some((first_place, first)) = parts.first() else {
        return Err(JoinError("there are no summaries to join".into()));
    };
    for (place, part) in parts {
        same_campaign((first_place, first), (place, part))?;
    }
    let mut places: BTreeMap<u64, &str> = BTreeMap::new();
    for (place, part) in parts {
        for nth in &part.shards {
            if let Some(other) = places.insert(*nth, place) {
                return Err(JoinError(format!(
                    "shard {nth}/{} occurs twice: in {other} and in {place}",
                    part.of
                )));
            }
        }
    }
    let mut whole = first.clone();
    whole.shards = places.into_keys().collect();
    (whole.runs, whole.simulated_ms, whole.took_ms) = (0, 0, 0);
    (whole.interrupted, whole.exit) = (false, 0);
    whole.starts = Default::default();
    whole.faults_hit = parts.iter().map(|(_, part)| part.faults_hit).sum();
    whole.cpu = parts.iter().try_fold(CpuTime::default(), |sum, (_, part)| Some(sum.plus(part.cpu?)));
    whole.events.clear();
    whole.assertions.clear();
    whole.regressions.clear();
    whole.scenarios.clear();
    whole.kinds = KindsSeen::default();
    let mut unreached: Option<BTreeSet<String>> = None;
    let mut buckets: BTreeMap<String, (Bucket, usize)> = BTreeMap::new();
    for (nth, (_, part)) in parts.iter().enumerate() {
        whole.runs += part.runs;
        whole.kinds.add_shard(&part.kinds, part.runs);
        whole.simulated_ms += part.simulated_ms;
        whole.took_ms = whole.took_ms.max(part.took_ms);
        whole.interrupted |= part.interrupted;
        whole.exit = worse(whole.exit, part.exit);
        whole.regressions.extend(part.regressions.iter().cloned());
        whole.starts.add(&part.starts);
        whole.broken.extend(part.broken.iter().cloned());
        for (kind, count) in &part.events {
            *whole.events.entry(kind.clone()).or_default() += count;
        }
        for (goal, runs) in &part.assertions {
            *whole.assertions.entry(goal.clone()).or_default() += runs;
        }
        part.scenarios.iter().for_each(|ran| add(&mut whole.scenarios, ran));
        let here: BTreeSet<String> = part.unreached.iter().cloned().collect();
        unreached = Some(unreached.map_or(here.clone(), |all| &all & &here));
        for bucket in &part.buckets {
            keep(&mut buckets, bucket, nth);
        }
    }
    whole.unreached = unreached.unwrap_or_default().into_iter().collect();
    whole.regressions.sort_by(|one, other| one.file.cmp(&other.file));
    let from: BTreeMap<String, usize> = buckets.iter().map(|(kind, (_, nth))| (kind.clone(), *nth)).collect();
    whole.buckets = buckets.into_values().map(|(bucket, _)| bucket).collect();
    whole.rank();
    let from = whole.buckets.iter().map(|bucket| from[&bucket.kind]).collect();
    Ok((whole, from))
}

/// Refuses two shards of different campaigns, and names the first setting that differs.
fn same_campaign(
    (first, one): (&str, &CampaignSummary),
    (place, other): (&str, &CampaignSummary),
) -> Result<(), JoinError> {
    let scenarios = |it: &CampaignSummary| {
        it.what.scenarios.iter().map(|(name, hash)| format!("{name} ({hash})")).collect::<Vec<_>>()
    };
    let bugs = |it: &CampaignSummary| it.what.planted.iter().map(ToString::to_string).collect::<Vec<_>>();
    let limit = |it: &CampaignSummary| {
        let runs = it.what.runs.map(|runs| format!("{runs} runs"));
        let time = it.what.time_ms.map(|time| format!("{time} ms"));
        let cpu_time = it.what.cpu_time_ms.map(|time| format!("{time} CPU ms"));
        runs.into_iter().chain(time).chain(cpu_time).collect::<Vec<_>>().join(", ")
    };
    let settings = [
        ("base", base_text(one.what.base), base_text(other.what.base)),
        ("number of shards", one.of.to_string(), other.of.to_string()),
        ("scenarios", scenarios(one).join(", "), scenarios(other).join(", ")),
        ("strategy", one.what.strategy.clone(), other.what.strategy.clone()),
        ("planted bugs", bugs(one).join(", "), bugs(other).join(", ")),
        ("limit", limit(one), limit(other)),
        ("build", one.build.binary.clone(), other.build.binary.clone()),
    ];
    for (what, one, other) in settings {
        if one != other {
            let why = format!(
                "{place} is from another campaign than {first}: its {what} is `{other}`, not `{one}`"
            );
            return Err(JoinError(why));
        }
    }
    if one.what != other.what {
        return Err(JoinError(format!("{place} is from another campaign than {first}")));
    }
    Ok(())
}

/// The worse of two exit codes.
fn worse(one: u8, other: u8) -> u8 {
    const FROM_THE_WORST: [u8; 7] = [70, 4, 1, 130, 3, 2, 5];
    let place = |code: u8| FROM_THE_WORST.iter().position(|known| *known == code);
    match (place(one), place(other)) {
        (None, _) => other,
        (_, None) => one,
        (Some(here), Some(there)) => FROM_THE_WORST[here.min(there)],
    }
}

fn add(all: &mut Vec<ScenarioRuns>, ran: &ScenarioRuns) {
    match all.iter_mut().find(|known| known.name == ran.name && known.file == ran.file) {
        Some(known) => {
            for (all, more) in
                [(&mut known.against, &ran.against), (&mut known.client_findings, &ran.client_findings)]
            {
                for it in more {
                    match all.iter_mut().find(|other| other.requirement == it.requirement) {
                        Some(other) => other.runs += it.runs,
                        None => all.push(it.clone()),
                    }
                }
            }
            if let Some(it) = &ran.inconclusive {
                known.inconclusive.get_or_insert_with(|| super::Objection { runs: 0, ..it.clone() }).runs +=
                    it.runs;
            }
            ran.met.iter().for_each(|it| known.met.get_or_insert_default().add(it));
            ran.not_held.iter().for_each(|(rule, it)| it.clone().add_to(&mut known.not_held, rule));
            known.unchecked += ran.unchecked;
            known.requests = known.requests.plus(ran.requests);
            known.runs += ran.runs;
            known.took_ms += ran.took_ms;
        }
        None => all.push(ran.clone()),
    }
}

fn keep(buckets: &mut BTreeMap<String, (Bucket, usize)>, bucket: &Bucket, nth: usize) {
    let Some((known, from)) = buckets.get_mut(&bucket.kind) else {
        buckets.insert(bucket.kind.clone(), (bucket.clone(), nth));
        return;
    };
    // Prefer a run that was not deterministic, because that is the more serious failure. Then one that shows this bug
    // first.
    let rank = |it: &Bucket| (it.parts.is_empty(), !it.behind.is_empty(), it.least_faults(), it.index);
    let mut other = bucket.clone();
    if rank(bucket) < rank(known) {
        std::mem::swap(known, &mut other);
        *from = nth;
    }
    add_runs(known, other);
}

/// Counts the runs of `other` for `bucket`. Both are of one kind.
fn add_runs(bucket: &mut Bucket, other: Bucket) {
    // Runs that show another bug first count for that one. As in one campaign, they count here only if no others do.
    if other.behind.is_empty() || !bucket.behind.is_empty() {
        if other.behind.is_empty() && !bucket.behind.is_empty() {
            bucket.times.clear();
            bucket.behind.clear();
        }
        for (scenario, count) in other.times {
            *bucket.times.entry(scenario).or_default() += count;
        }
        bucket.behind = sorted(bucket.behind.drain(..).chain(other.behind));
    }
    bucket.messages.join(other.messages);
    bucket.noticed = sorted(bucket.noticed.drain(..).chain(other.noticed));
    // A list may know it by what a check has reported in only one of the shards.
    if other.new == Some(false) || bucket.new == Some(false) {
        (bucket.new, bucket.back) = (Some(false), None);
    } else {
        bucket.back = bucket.back.take().or(other.back);
    }
}

fn sorted(names: impl Iterator<Item = String>) -> Vec<String> {
    names.collect::<BTreeSet<_>>().into_iter().collect()
}

#[cfg(test)]
mod tests {
    use super::{super::tests::one, *};
    use crate::{
        scenario::values::Seed,
        search::one_bug::tests::{Kind, campaign},
    };

    fn parts(nths: &[u64]) -> Vec<(String, CampaignSummary)> {
        nths.iter().map(|nth| (format!("shard-{nth}"), one(*nth))).collect()
    }

    #[test]
    fn shards_become_one() {
        let mut parts = parts(&[3, 1, 2, 4]);
        parts[1].1.buckets[0].shrunk = None;
        parts[2].1.buckets.clear();
        parts[2].1.exit = 0;
        parts[2].1.unreached = vec!["two controllers are active".into(), "no broker is up".into()];
        let (whole, from) = join(&parts).expect("the shards belong to one campaign");
        assert_eq!((whole.shards.clone(), whole.missing()), (vec![1, 2, 3, 4], Vec::new()));
        assert_eq!((whole.runs, whole.exit, whole.failing()), (2_000, 1, 9));
        assert_eq!(whole.events["leader.elected"], 204_000);
        assert_eq!(whole.unreached, ["no broker is up"]);
        assert_eq!((whole.scenarios.len(), whole.scenarios[0].runs), (1, 2_000));
        // Shard 3 has the smallest schedule and the lower index.
        assert_eq!((whole.buckets.len(), whole.buckets[0].index, from), (1, 7, vec![0]));
    }

    /// A shard whose failures all have one name.
    fn shard(nth: u64, kind: &str, check: &str, runs: u64) -> (String, CampaignSummary) {
        let mut it = one(nth);
        it.kinds = campaign(it.runs, &[Kind(kind, runs, check, &[])]);
        it.buckets[0].kind = kind.into();
        it.buckets[0].times = [("leader-crash".into(), runs)].into();
        (format!("shard-{nth}"), it)
    }

    #[test]
    fn a_known_kind_of_one_shard_makes_no_kind_of_another_known() {
        let mut parts = [
            shard(1, "left-fenced", "brokers_are_unfenced", 3),
            shard(2, "brokers-behind", "brokers_are_unfenced", 5),
        ];
        (parts[0].1.buckets[0].new, parts[1].1.buckets[0].new) = (Some(false), Some(true));
        let (whole, _) = join(&parts).expect("the shards belong to one campaign");
        let kinds: Vec<_> = whole.buckets.iter().map(|it| (&*it.kind, it.new)).collect();
        assert_eq!(kinds, [("brokers-behind", Some(true)), ("left-fenced", Some(false))]);
        assert_eq!(whole.kinds.probably_with("left-fenced"), Some("brokers-behind"));
    }

    #[test]
    fn joined_summaries_can_be_joined_again() {
        let (two, _) = join(&parts(&[1, 2])).expect("the shards belong to one campaign");
        assert_eq!(two.missing(), [3, 4]);
        let (all, _) = join(&[
            ("a".into(), two),
            ("b".into(), join(&parts(&[3, 4])).expect("the shards belong to one campaign").0),
        ])
        .expect("the shards belong to one campaign");
        assert_eq!(all, join(&parts(&[1, 2, 3, 4])).expect("the shards belong to one campaign").0);
    }

    #[test]
    fn shards_of_different_campaigns_are_refused() {
        let why = |change: &dyn Fn(&mut CampaignSummary)| {
            let mut parts = parts(&[1, 2]);
            change(&mut parts[1].1);
            join(&parts).expect_err("shards of different campaigns are refused").0
        };
        assert_eq!(
            why(&|it| it.what.base = Seed(7)),
            "shard-2 is from another campaign than shard-1: its base is `7`, not `1273098364`"
        );
        assert_eq!(why(&|it| it.shards = vec![1]), "shard 1/4 occurs twice: in shard-1 and in shard-2");
        for change in [
            &(|it: &mut CampaignSummary| it.of = 5) as &dyn Fn(&mut CampaignSummary),
            &|it| it.what.runs = Some(9),
            &|it| it.what.time_ms = Some(9),
            &|it| it.what.cpu_time_ms = Some(9),
            &|it| it.what.scenarios[0].1 = "5678".into(),
            &|it| it.what.strategy = "swarm".into(),
            &|it| it.what.canary = true,
            &|it| it.what.new_since = Some("main".into()),
            &|it| it.build.binary = "00000000".into(),
        ] {
            assert!(why(change).contains("from another campaign than"));
        }
        assert!(join(&[]).is_err());
    }

    #[test]
    fn the_worst_code_counts() {
        assert_eq!(worse(0, 0), 0);
        assert_eq!([worse(0, 130), worse(1, 130), worse(4, 1), worse(3, 0), worse(3, 1)], [130, 1, 4, 3, 1]);
    }
}
