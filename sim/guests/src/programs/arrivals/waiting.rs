//! How long the destinations of one entry are read again. Late is not lost, and idle time is cheap.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use trial_model::time::Instant;
use trial_scenario::arrival::Arrives;

/// The default of `within`. An input that takes longer is late.
const WITHIN: Duration = Duration::from_secs(60);
/// Its default for a duplicate or a rejected request. Sweepers, uploads and `max.poll.interval.ms` often take five minutes.
const FOR_DUPLICATES: Duration = Duration::from_secs(360);
/// A missing input gets so many times `within` more, up to [`LONG_WAIT`].
const LONGER: u32 = 10;
/// Long enough for a retry topic of ten minutes.
pub const LONG_WAIT: Duration = Duration::from_secs(600);

/// What one look has found.
#[derive(Default)]
pub struct Look {
    /// The accepted inputs that have arrived, and those that have not.
    pub arrived: Vec<u64>,
    pub missing: Vec<u64>,
    pub is_unreadable: bool,
    /// Whether a server has rejected a request, which must not arrive later.
    pub has_rejections: bool,
    /// Whether it breaks a rule in a way that no further arrival can fix.
    pub is_broken: bool,
}

/// The looks between which a late input has arrived.
#[derive(Clone, Copy)]
pub struct Lateness {
    pub last_missed: Instant,
    pub found: Option<Instant>,
}

pub struct Wait {
    /// When the programs were idle.
    pub began: Instant,
    /// The inputs that any look has found.
    pub seen: BTreeSet<u64>,
    /// The inputs that were missing after `within`.
    pub late: BTreeMap<u64, Lateness>,
    /// Whether the wait ends while inputs still arrive.
    pub is_cut_short: bool,
    pub is_complete: bool,
    pub within: Duration,
    /// Whether a further arrival could break a rule.
    pub is_watching: bool,
    /// How long that is awaited.
    watch: Duration,
    quiet: Duration,
    /// The last look that has found a further input. `None` before the second look.
    progress: Option<Instant>,
    has_looked: bool,
}

impl Wait {
    pub fn of(entry: &Arrives, began: Instant, quiet: Duration) -> Wait {
        let within = entry.within.map(|it| it.0);
        Wait {
            began,
            seen: BTreeSet::new(),
            late: BTreeMap::new(),
            is_cut_short: false,
            is_complete: false,
            within: within.unwrap_or(WITHIN),
            is_watching: entry.exactly_once || entry.in_order,
            watch: within.unwrap_or(FOR_DUPLICATES),
            quiet,
            progress: None,
            has_looked: false,
        }
    }

    /// Takes a look, and returns until when to read again. A duplicate may follow a late arrival, so that is not the end.
    pub fn note(&mut self, now: Instant, look: &Look) -> Instant {
        for id in look.arrived.iter().filter(|id| self.seen.insert(**id)) {
            self.progress = self.has_looked.then_some(now);
            self.late.entry(*id).and_modify(|it| it.found = Some(now));
        }
        let absent: Vec<u64> = look.missing.iter().copied().filter(|id| !self.seen.contains(id)).collect();
        if now >= self.began + self.within {
            self.late.extend(absent.iter().map(|id| (*id, Lateness { last_missed: now, found: None })));
        }
        (self.has_looked, self.is_complete) = (true, absent.is_empty() && !look.is_unreadable);
        self.is_cut_short = false;
        self.is_watching |= look.has_rejections;
        let since = self.progress.unwrap_or(self.began);
        if self.is_complete {
            return match self.is_watching && !look.is_broken {
                true => since + self.watch,
                false => self.progress.map_or(now, |at| at + self.quiet),
            };
        }
        let patience = self.within + (self.within * LONGER).min(LONG_WAIT);
        self.is_cut_short = now < since + patience;
        since.min(self.began + LONG_WAIT) + patience
    }
}

#[cfg(test)]
mod tests {
    use trial_scenario::values::Span;

    use super::*;

    fn at(seconds: u64) -> Instant {
        Instant::ZERO + Duration::from_secs(seconds)
    }

    fn look(arrived: &[u64], missing: &[u64]) -> Look {
        Look { arrived: arrived.into(), missing: missing.into(), ..Look::default() }
    }

    fn wait(entry: &Arrives) -> Wait {
        Wait::of(entry, at(100), Duration::from_secs(10))
    }

    #[test]
    fn a_complete_destination_is_read_again_only_for_duplicates() {
        let (all, once) = (look(&[1], &[]), Arrives { exactly_once: true, ..Arrives::default() });
        assert_eq!(wait(&Arrives::default()).note(at(100), &all), at(100));
        assert_eq!(wait(&once).note(at(100), &all), at(460));
        assert_eq!(wait(&once).note(at(100), &Look { is_broken: true, ..look(&[1], &[]) }), at(100));
        assert_eq!(wait(&Arrives { within: Some(Span::millis(5_000)), ..once }).note(at(100), &all), at(105));
    }

    #[test]
    fn each_late_arrival_prolongs_the_wait_up_to_a_limit() {
        let mut it = wait(&Arrives::default());
        assert_eq!(it.note(at(100), &look(&[1], &[2, 3, 4])), at(760));
        assert_eq!(it.note(at(200), &look(&[], &[1, 2, 3, 4])), at(760));
        assert_eq!(it.note(at(240), &look(&[2], &[1, 3, 4])), at(900));
        assert_eq!((it.late[&2].last_missed, it.late[&2].found), (at(200), Some(at(240))));
        assert!(!it.late.contains_key(&1), "it has arrived, and was removed");
        assert_eq!(it.note(at(880), &look(&[2, 3], &[1, 4])), at(1_360));
        it.note(at(1_360), &look(&[2, 3], &[1, 4]));
        assert!(it.is_cut_short);
    }
}
