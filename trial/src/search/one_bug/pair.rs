//! Does a kind of failure come from the bug behind a more frequent one? Each method has one sign of that.

use super::{KindSeen, Named, RARE, VERY_RARE, check_of};
use crate::explain::{
    is_decision, is_inferred,
    reach::{can_follow, is_far_from_cause, is_liveness, wait_for_one_part},
};

/// So few runs cannot show whether an effect is typical of a bug. The effect gets its own bucket when more runs show it.
const STRAY: u64 = 2;

/// This check fails with any liveness check, and is reported before it.
const UNREAD: &str = "acked_records_are_read";

/// The kinds that are joined to each other.
pub(super) struct Family<'a>(pub Vec<&'a KindSeen>);

/// One kind of a pair.
struct Side<'a> {
    name: &'a str,
    seen: &'a KindSeen,
    family: Family<'a>,
}

/// Two kinds of failure of one campaign.
pub(super) struct Pair<'a> {
    /// The number of the campaign's runs.
    runs: u64,
    rare: Side<'a>,
    frequent: Side<'a>,
}

impl Side<'_> {
    /// The runs of its whole family.
    fn runs(&self) -> u64 {
        self.family.0.iter().fold(0, |runs, seen| seen.runs().saturating_add(runs))
    }

    /// The runs of its family that the same check has noticed. Panics are alike only at the same place in the code.
    fn runs_noticed_like(&self, noticed: &str) -> u64 {
        let check = check_of(noticed);
        let is_like = |it: &str| it == noticed || check_of(it) == check && check != "no_panics";
        let all = self.family.0.iter().flat_map(|seen| &seen.noticed);
        all.filter(|(it, _)| is_like(it)).fold(0, |sum, (_, runs)| runs.saturating_add(sum))
    }

    /// Whether its runs only show a cluster that does not recover.
    fn is_stuck(&self) -> bool {
        self.seen.checks().all(|check| is_liveness(check) || check == UNREAD)
    }
}

impl<'a> Pair<'a> {
    pub(super) fn new(
        runs: u64,
        rare: (Named<'a>, Family<'a>),
        frequent: (Named<'a>, Family<'a>),
    ) -> Pair<'a> {
        let side = |((name, seen), family)| Side { name, seen, family };
        Pair { runs, rare: side(rare), frequent: side(frequent) }
    }

    pub(super) fn is_one_bug(&self) -> bool {
        let is_effect =
            || self.is_explained_elsewhere() || self.is_rare() && self.can_follow() && self.is_other_state();
        self.is_variant()
            || self.never_comes_alone()
            || self.is_stray_effect()
            || !is_decision(self.rare.name) && is_effect()
    }

    fn is_rare(&self) -> bool {
        self.rare.runs().saturating_mul(RARE) <= self.frequent.runs()
    }

    /// Whether each promise that the rare kind breaks can break because of the frequent one.
    fn can_follow(&self) -> bool {
        self.rare.seen.checks().all(|later| self.frequent.seen.checks().any(|it| can_follow(it, later)))
    }

    /// Each check that has noticed the rare kind has noticed the frequent one far more often. The explanation of a
    /// violation now and then blames a decision next to the wrong one.
    fn is_variant(&self) -> bool {
        let there =
            self.rare.seen.noticed.keys().map(|it| self.frequent.runs_noticed_like(it)).min().unwrap_or(0);
        let runs = self.rare.runs();
        runs <= STRAY.max(there / VERY_RARE) && runs.saturating_mul(2 * RARE) <= there
    }

    /// Each run of the rare kind shows the frequent one, too. That says nothing if many runs do, and two wrong decisions
    /// can meet in one run by chance.
    fn never_comes_alone(&self) -> bool {
        let (many, fewest) =
            if is_decision(self.rare.name) { (self.runs / RARE, 2) } else { (self.runs / 3, 1) };
        self.frequent.seen.checks().any(|check| self.rare.seen.always_shows(check))
            && self.is_rare()
            && self.frequent.seen.runs() < many
            && self.rare.runs() >= fewest
    }

    /// A few runs show an effect that many bugs can have, the frequent one among them.
    fn is_stray_effect(&self) -> bool {
        let Side { name, seen, .. } = self.rare;
        let is_vague = is_inferred(name) || !is_decision(name) && seen.checks().all(is_far_from_cause);
        self.rare.runs() <= STRAY && self.is_rare() && is_vague && self.can_follow()
    }

    /// More runs have explained the same violation. Many bugs keep a cluster from recovering, so there it takes far more.
    /// A panic names its place in the code, and often ends the run before the wrong decision is reported: it takes fewer.
    fn is_explained_elsewhere(&self) -> bool {
        let is_explained = |(noticed, runs): (&String, &u64)| {
            let fewest = match check_of(noticed) {
                "no_panics" => runs.div_ceil(RARE),
                check if is_liveness(check) => runs.saturating_mul(RARE),
                _ => *runs,
            };
            let there = self.frequent.seen.noticed.get(noticed);
            check_of(noticed) != UNREAD && there.is_some_and(|there| *there >= fewest)
        };
        let is_unexplained =
            self.rare.name.contains('/') || self.rare.seen.checks().all(|it| it == "no_panics");
        (is_decision(self.frequent.name) || is_unexplained) && self.rare.seen.noticed.iter().any(is_explained)
    }

    /// A cluster that does not recover is not always in the same state when the run ends.
    fn is_other_state(&self) -> bool {
        let is_near =
            |it: &str| it == UNREAD || self.frequent.seen.checks().any(|other| wait_for_one_part(it, other));
        self.rare.is_stuck()
            && self.frequent.is_stuck()
            && (self.rare.runs() <= RARE || self.rare.seen.checks().any(is_near))
    }
}
