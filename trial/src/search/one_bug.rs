//! Which kinds of failure of a campaign come from one bug?
//!
//! The wrong decision behind a failure mostly names the bug. But one bug can lead to several wrong decisions, and sometimes
//! only its effects are seen. A table says which names belong to one mechanism, and the runs show what else belongs together.
//!
//! Nothing here knows which bugs are planted.

mod faces;
mod pair;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use self::{
    faces::{FACES, RARE_FACES},
    pair::{Family, Pair},
};
use super::fuzz::FinishedRun;
use crate::explain::{is_decision, reach::can_follow};

/// A kind is rare beside one that has this many times its runs.
const RARE: u64 = 4;
/// A kind is very rare beside one that has this many times its runs.
const VERY_RARE: u64 = 16;

/// What the runs of a campaign say about each kind of failure.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KindsSeen {
    /// The number of runs, also of those that passed.
    runs: u64,
    kinds: BTreeMap<String, KindSeen>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
struct KindSeen {
    /// The number of runs that show it first.
    first: u64,
    /// The number of runs that show it after a failure from which it does not follow.
    later: u64,
    /// What the checks have reported about it, as `CHECK/HASH`, and in how many runs.
    noticed: BTreeMap<String, u64>,
    /// How many of its runs break the promise of each other check afterwards.
    with: BTreeMap<String, u64>,
}

/// A kind of failure with its name.
type Named<'a> = (&'a str, &'a KindSeen);

impl KindsSeen {
    /// Whether no run has failed.
    pub fn is_empty(&self) -> bool {
        self.kinds.is_empty()
    }

    /// Adds a run.
    pub fn add(&mut self, run: &FinishedRun) {
        self.runs += 1;
        let (Some(failure), Some(kind)) = (&run.failure, run.kind()) else { return };
        let later = run.later.as_deref().unwrap_or_default();
        let mut causes = BTreeSet::new();
        for it in later.iter().filter(|it| it.cause != kind) {
            let seen = self.kinds.entry(it.cause.clone()).or_default();
            if causes.insert(&it.cause) {
                seen.later += 1;
                *seen.noticed.entry(it.signature.to_string()).or_default() += 1;
            } else {
                *seen.with.entry(it.signature.check().into()).or_default() += 1;
            }
        }
        let seen = self.kinds.entry(kind).or_default();
        seen.first += 1;
        *seen.noticed.entry(failure.kind()).or_default() += 1;
        for it in later {
            *seen.with.entry(it.signature.check().into()).or_default() += 1;
        }
    }

    /// Adds what the `runs` runs of a shard say.
    pub fn add_shard(&mut self, shard: &KindsSeen, runs: u64) {
        let add = |sum: &mut u64, more: u64| *sum = sum.saturating_add(more);
        add(&mut self.runs, runs);
        for (kind, there) in &shard.kinds {
            let seen = self.kinds.entry(kind.clone()).or_default();
            add(&mut seen.first, there.first);
            add(&mut seen.later, there.later);
            for (here, there) in [(&mut seen.noticed, &there.noticed), (&mut seen.with, &there.with)] {
                there.iter().for_each(|(name, runs)| add(here.entry(name.clone()).or_default(), *runs));
            }
        }
    }

    /// Of the kinds that have a bucket, those that come from the bug behind another one, each with that kind.
    pub fn same(&self, has_bucket: impl Fn(&str) -> bool) -> BTreeMap<String, String> {
        let all = self.kinds.iter().map(|(kind, seen)| (&**kind, seen));
        let mut order: Vec<Named<'_>> = all.filter(|(kind, _)| has_bucket(kind)).collect();
        // The most frequent comes first. Of equally frequent kinds, a wrong decision says more than its effect.
        order.sort_by_key(|(kind, seen)| std::cmp::Reverse((seen.runs(), is_decision(kind), *kind)));
        let mut into: BTreeMap<&str, &str> = BTreeMap::new();
        // The table goes first, because the kinds that it joins count for each other.
        for (nth, one) in order.iter().enumerate().rev() {
            join(&mut into, one.0, faces_of(*one, &order, nth));
        }
        for (nth, one) in order.iter().enumerate().rev() {
            let family = |kind: &str| {
                let all = order.iter().filter(|(other, _)| end_of(&into, other) == end_of(&into, kind));
                Family(all.map(|(_, seen)| *seen).collect())
            };
            let noticed_later = order.iter().filter(|other| self.is_noticed_before(*one, **other));
            let comes_from = |other: &&Named<'_>| {
                Pair::new(self.runs, (*one, family(one.0)), (**other, family(other.0))).is_one_bug()
            };
            let bugs = noticed_later.chain(order[..nth].iter().filter(comes_from)).map(|it| it.0).collect();
            join(&mut into, one.0, bugs);
        }
        into.keys().map(|kind| (kind.to_string(), end_of(&into, kind).to_string())).collect()
    }

    /// Whether a kind is an effect of another one that is noticed later in most of its runs. For example, the audit misses a
    /// record, and the next check finds that its consumer has skipped it.
    fn is_noticed_before(&self, (kind, seen): Named<'_>, (_, by): Named<'_>) -> bool {
        let leads_there = |check: &str| seen.checks().all(|effect| can_follow(check, effect));
        let always = by.with.keys().map(String::as_str).filter(|check| by.always_shows(check));
        !is_decision(kind)
            && by.runs() < self.runs - self.runs / RARE
            && by.checks().chain(always).any(|check| seen.mostly_shows(check) && leads_there(check))
    }
}

impl KindSeen {
    fn runs(&self) -> u64 {
        self.first.saturating_add(self.later)
    }

    fn checks(&self) -> impl Iterator<Item = &str> {
        self.noticed.keys().map(|it| check_of(it))
    }

    fn is_noticed_by(&self, check: &str) -> bool {
        self.checks().any(|it| it == check)
    }

    fn always_shows(&self, check: &str) -> bool {
        self.with(check) == self.runs()
    }

    /// Whether two thirds of its runs show a check, or all if they are few.
    fn mostly_shows(&self, check: &str) -> bool {
        let runs = self.runs();
        self.with(check) >= if runs < RARE { runs } else { runs - runs / 3 }
    }

    fn with(&self, check: &str) -> u64 {
        self.with.get(check).copied().unwrap_or(0)
    }
}

fn check_of(noticed: &str) -> &str {
    noticed.split('/').next().unwrap_or(noticed)
}

/// The kinds of which `order[nth]` is another face, the most likely first: causes before effects, and then those that runs
/// show together with it.
fn faces_of<'a>((kind, seen): Named<'_>, order: &[Named<'a>], nth: usize) -> Vec<&'a str> {
    let rows = || FACES.iter().filter(|row| row.effects.contains(&kind));
    let is_few = |by: &KindSeen| seen.runs() <= RARE.max(by.runs() / (2 * RARE));
    let is_cause = |other: &str, by: &KindSeen| {
        let rare_rows = RARE_FACES.iter().filter(|row| is_few(by) && row.effects.contains(&kind));
        rows().chain(rare_rows).any(|row| row.causes.contains(&other))
    };
    let is_effect = |other: &str| rows().any(|row| row.effects.contains(&other));
    // A frequent wrong decision is a bug of its own, unless the same checks notice both kinds, or half of its runs show both.
    let is_minor = |by: &KindSeen| {
        !is_decision(kind)
            || is_few(by)
            || seen.checks().all(|it| by.is_noticed_by(it))
            || by.checks().any(|it| seen.with(it) >= seen.runs().div_ceil(2))
    };
    let fits = |(place, (other, by)): &(usize, &Named<'_>)| {
        (is_cause(other, by) || *place < nth && is_effect(other)) && is_minor(by)
    };
    let mut found: Vec<Named<'a>> = order.iter().enumerate().filter(fits).map(|(_, it)| *it).collect();
    let are_together =
        |by: &KindSeen| seen.checks().any(|it| by.with(it) > 0) || by.checks().any(|it| seen.with(it) > 0);
    found.sort_by_key(|(other, by)| (!is_cause(other, by), !are_together(by)));
    found.into_iter().map(|(other, _)| other).collect()
}

/// Joins a kind to the first of `bugs` that is not joined to it. A kind is joined only once.
fn join<'a>(into: &mut BTreeMap<&'a str, &'a str>, kind: &'a str, bugs: Vec<&'a str>) {
    if let Some(bug) = bugs.into_iter().find(|other| end_of(into, other) != kind) {
        into.entry(kind).or_insert(bug);
    }
}

/// The kind at the end of a chain.
fn end_of<'a>(into: &BTreeMap<&'a str, &'a str>, kind: &'a str) -> &'a str {
    let mut end = kind;
    while let Some(next) = into.get(end) {
        end = next;
    }
    end
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// A kind of failure: its runs, the check that noticed it, and the checks that fail later in its runs.
    pub struct Kind<'a>(pub &'a str, pub u64, pub &'a str, pub &'a [(&'a str, u64)]);

    pub fn campaign(runs: u64, kinds: &[Kind<'_>]) -> KindsSeen {
        let seen = |Kind(kind, runs, check, with): &Kind<'_>| {
            let with = with.iter().map(|(other, runs)| (other.to_string(), *runs)).collect();
            let noticed = [(format!("{check}/0000"), *runs)].into();
            (kind.to_string(), KindSeen { first: *runs, later: 0, noticed, with })
        };
        KindsSeen { runs, kinds: kinds.iter().map(seen).collect() }
    }

    /// The joined names in a campaign of 100 runs.
    fn same(kinds: &[Kind<'_>]) -> Vec<String> {
        let same = campaign(100, kinds).same(|_| true);
        same.into_iter().map(|(kind, bug)| format!("{kind} is {bug}")).collect()
    }

    const NONE: [&str; 0] = [];

    #[test]
    fn a_rare_kind_that_always_comes_with_another_one_is_the_same_bug() {
        let back = |with| Kind("group-generation-goes-back", 2, "generations_only_grow", with);
        let behind = |runs| Kind("replica-stays-out-of-sync", runs, "isr_is_full", &[]);
        let always: &[(&str, u64)] = &[("isr_is_full", 2)];
        assert_eq!(
            same(&[back(always), behind(20)]),
            ["group-generation-goes-back is replica-stays-out-of-sync"]
        );
        // A bug that most runs show comes with all others.
        assert_eq!(same(&[back(always), behind(70)]), NONE);
        assert_eq!(same(&[back(&[("isr_is_full", 1)]), behind(20)]), NONE);
    }

    #[test]
    fn a_lost_record_belongs_to_a_consumer_only_if_that_has_mostly_skipped_it() {
        let gone = |with| Kind("acked-record-gone", 9, "acked_records_are_readable", with);
        let skipped = || Kind("skipped-records", 5, "no_skipped_records", &[]);
        assert_eq!(
            same(&[gone(&[("no_skipped_records", 6)]), skipped()]),
            ["acked-record-gone is skipped-records"]
        );
        assert_eq!(same(&[gone(&[("no_skipped_records", 5)]), skipped()]), NONE);
    }

    #[test]
    fn an_effect_belongs_to_its_wrong_decision_even_if_it_is_more_frequent() {
        let ended = Kind("ended-other-transaction", 1, "transactions_end_one_way", &[]);
        let refused = Kind("refused-current-producer", 9, "producers_fail_for_a_reason", &[]);
        assert_eq!(same(&[ended, refused]), ["refused-current-producer is ended-other-transaction"]);
        // Two wrong decisions are two bugs, even if one can lead to the other's violation.
        let truncated = Kind("truncated-committed", 2, "no_truncation_below_high_watermark", &[]);
        let alone = Kind("committed-without-waiting", 9, "isr_members_agree", &[]);
        assert_eq!(same(&[truncated, alone]), NONE);
    }

    #[test]
    fn a_wrong_decision_joins_another_one_only_if_it_is_rare() {
        let raised = || Kind("raised-epoch-in-transaction", 20, "no_skipped_records", &[]);
        let torn = |runs| Kind("committed-incomplete", runs, "no_torn_transactions", &[]);
        assert_eq!(same(&[raised(), torn(3)]), ["committed-incomplete is raised-epoch-in-transaction"]);
        assert_eq!(same(&[raised(), torn(15)]), NONE);
        // The runs of one kind never show the other.
        assert_eq!(same(&[raised(), torn(8)]), NONE);
        let with = Kind("committed-incomplete", 8, "no_torn_transactions", &[("no_skipped_records", 4)]);
        assert_eq!(same(&[raised(), with]), ["committed-incomplete is raised-epoch-in-transaction"]);
    }

    #[test]
    fn an_effect_that_comes_without_its_usual_cause_in_three_runs_is_another_bug() {
        let with = &[("committed_offsets_never_go_back", 18)];
        let unfenced = || Kind("commit-not-fenced", 20, "commits_are_fenced", with);
        let back = |runs| Kind("committed-offset-goes-back", runs, "committed_offsets_never_go_back", &[]);
        assert_eq!(same(&[unfenced(), back(3)]), NONE);
        assert_eq!(same(&[unfenced(), back(1)]), ["committed-offset-goes-back is commit-not-fenced"]);
    }

    #[test]
    fn a_cluster_that_does_not_recover_now_and_then_ends_in_another_state() {
        let leaderless = || Kind("no-quorum-leader", 20, "quorum_elects_leader", &[]);
        let unstable = |runs| Kind("left-group-unstable", runs, "groups_become_stable", &[]);
        assert_eq!(same(&[leaderless(), unstable(1)]), ["left-group-unstable is no-quorum-leader"]);
        assert_eq!(same(&[leaderless(), unstable(9)]), NONE);
        // Five runs are too many for a part that is far from the quorum, and not for a near one.
        assert_eq!(same(&[leaderless(), unstable(5)]), NONE);
        let fenced = Kind("broker-stays-fenced", 5, "brokers_are_unfenced", &[]);
        assert_eq!(same(&[leaderless(), fenced]), ["broker-stays-fenced is no-quorum-leader"]);
        // A group does not keep the controllers from electing a leader.
        assert_eq!(same(&[Kind("no-quorum-leader", 1, "quorum_elects_leader", &[]), unstable(20)]), NONE);
    }

    #[test]
    fn a_stray_effect_joins_a_bug_that_can_lead_to_it_until_more_runs_show_it() {
        let damaged = || Kind("metadata-images-differ", 20, "metadata_images_agree", &[]);
        let fenced = |runs| Kind("broker-not-registered", runs, "brokers_are_unfenced", &[]);
        assert_eq!(same(&[damaged(), fenced(2)]), ["broker-not-registered is metadata-images-differ"]);
        assert_eq!(same(&[damaged(), fenced(3)]), NONE);
        // A wrong decision is a bug of its own, and a consumer fences no broker.
        assert_eq!(same(&[damaged(), Kind("kept-directory-untold", 1, "log_moves_end", &[])]), NONE);
        assert_eq!(same(&[Kind("consumer-goes-back", 20, "reads_never_go_back", &[]), fenced(1)]), NONE);
    }

    #[test]
    fn the_faces_of_one_mechanism_count_together() {
        let fenced = || Kind("broker-stays-fenced", 12, "brokers_are_unfenced", &[]);
        let unwritable = || Kind("replica-stays-out-of-sync", 4, "isr_is_full", &[]);
        assert_eq!(same(&[fenced(), unwritable()]), NONE);
        assert_eq!(
            same(&[fenced(), Kind("brokers-behind", 9, "metadata_converges", &[]), unwritable()]),
            ["brokers-behind is broker-stays-fenced", "replica-stays-out-of-sync is broker-stays-fenced"]
        );
    }

    #[test]
    fn a_rare_effect_of_one_bug_is_another_bug_if_it_is_frequent() {
        let served = || Kind("served-uncommitted", 50, "reads_stay_in_bound", &[]);
        let early = |runs| Kind("commits-too-early", runs, "commits_follow_processing", &[]);
        assert_eq!(same(&[served(), early(2)]), ["commits-too-early is served-uncommitted"]);
        assert_eq!(same(&[served(), early(20)]), NONE);
    }

    #[test]
    fn a_rare_effect_may_grow_with_its_cause() {
        let served = |runs| Kind("served-open-transaction", runs, "no_uncommitted_reads", &[]);
        let reset = || Kind("reset-elsewhere", 5, "resets_follow_the_policy", &[]);
        assert_eq!(same(&[served(40), reset()]), ["reset-elsewhere is served-open-transaction"]);
        assert_eq!(same(&[served(39), reset()]), NONE);
    }

    #[test]
    fn a_rare_name_for_the_violation_of_a_frequent_bug_joins_it() {
        let added = |runs| Kind("added-fenced-broker", runs, "controller_state_is_valid", &[]);
        let elected = |runs, check| Kind("elected-outside-isr", runs, check, &[]);
        assert_eq!(
            same(&[added(20), elected(2, "controller_state_is_valid")]),
            ["elected-outside-isr is added-fenced-broker"]
        );
        assert_eq!(same(&[added(30), elected(3, "controller_state_is_valid")]), NONE);
        assert_eq!(same(&[added(7), elected(1, "controller_state_is_valid")]), NONE);
        assert_eq!(same(&[added(20), elected(1, "candidates_have_all_committed")]), NONE);
        // This check has noticed the frequent bug only once.
        let mut seen = campaign(100, &[added(20), elected(1, "candidates_have_all_committed")]);
        let frequent = seen.kinds.get_mut("added-fenced-broker").expect("the campaign has this kind");
        frequent.noticed.insert("candidates_have_all_committed/0000".into(), 1);
        assert!(seen.same(|_| true).is_empty());
    }

    #[test]
    fn a_frequent_face_joins_its_cause_if_the_same_check_notices_both() {
        let elected = || Kind("elected-outside-isr", 29, "candidates_have_all_committed", &[]);
        let added = |check| Kind("added-lagging-broker", 18, check, &[]);
        assert_eq!(
            same(&[elected(), added("candidates_have_all_committed")]),
            ["added-lagging-broker is elected-outside-isr"]
        );
        assert_eq!(same(&[elected(), added("isr_members_agree")]), NONE);
    }

    #[test]
    fn two_wrong_decisions_that_met_once_stay_apart() {
        let joined = Kind("joined-ended-transaction", 11, "no_hanging_transactions", &[]);
        let with = &[("no_hanging_transactions", 1)];
        assert_eq!(
            same(&[joined, Kind("throttled-in-sync", 1, "only_lagging_replicas_are_throttled", with)]),
            NONE
        );
    }

    #[test]
    fn a_panic_joins_the_violation_that_comes_before_it_in_several_runs() {
        let mut seen = campaign(
            100,
            &[
                Kind("appends-before-log-end", 60, "log_offsets_increase", &[]),
                Kind("run-panicked-shard", 8, "no_panics", &[]),
            ],
        );
        assert!(seen.same(|_| true).is_empty());
        let before = seen.kinds.get_mut("appends-before-log-end").expect("the campaign has this kind");
        before.noticed.insert("no_panics/0000".into(), 1);
        assert!(seen.same(|_| true).is_empty());
        let before = seen.kinds.get_mut("appends-before-log-end").expect("the campaign has this kind");
        before.noticed.insert("no_panics/0000".into(), 2);
        assert_eq!(seen.same(|_| true)["run-panicked-shard"], "appends-before-log-end");
    }

    #[test]
    fn panics_at_two_places_are_two_bugs() {
        let kinds =
            [Kind("run-panicked-log", 64, "no_panics", &[]), Kind("run-panicked-role", 3, "no_panics", &[])];
        let mut seen = campaign(100, &kinds);
        let frequent = seen.kinds.get_mut("run-panicked-log").expect("the campaign has this kind");
        frequent.noticed = [("no_panics/1111".into(), 64)].into();
        assert!(seen.same(|_| true).is_empty());
    }

    #[test]
    fn a_kind_without_a_bucket_takes_no_other() {
        let kinds = [
            Kind("brokers-behind", 9, "metadata_converges", &[]),
            Kind("left-fenced", 1, "brokers_are_unfenced", &[]),
        ];
        assert_eq!(same(&kinds), ["left-fenced is brokers-behind"]);
        assert!(campaign(100, &kinds).same(|kind| kind != "brokers-behind").is_empty());
    }
}
