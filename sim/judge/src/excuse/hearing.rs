//! How the judge learns which excuse applies.
//!
//! Each condition of an excuse passes through [`Scene::grants`]. A check combines such conditions freely, and
//! [`Scene::excuse`] tells which of them has answered.

use std::cell::Cell;

use super::{EXCUSES, Excuse, UNEXCUSED_LOSS};
use crate::{found::Violation, scene::Scene};

/// One question of the judge.
#[derive(Default)]
pub struct Hearing {
    /// The excuses that do not count in it.
    refused: Vec<&'static str>,
    /// Whether it is asked as if the run had ended.
    is_at_end: bool,
    /// The excuse that applied last. No excuse replaces [`UNEXCUSED_LOSS`], because it may rest on that loss.
    granted: Cell<Option<&'static Excuse>>,
}

impl Hearing {
    pub(crate) fn at_end() -> Hearing {
        Hearing { is_at_end: true, ..Hearing::default() }
    }
}

impl Scene<'_> {
    /// Whether an excuse counts, given whether its condition holds.
    #[inline]
    pub(crate) fn grants(&self, excuse: &'static Excuse, applies: bool) -> bool {
        applies
            && self.hearing.is_none_or(|hearing| {
                let counts = !hearing.refused.contains(&excuse.name);
                if counts && hearing.granted.get() != Some(&UNEXCUSED_LOSS) {
                    hearing.granted.set(Some(excuse));
                }
                counts
            })
    }

    /// Whether the run has ended. Some excuses count only then: until then, the judge waits.
    pub(super) fn is_over(&self) -> bool {
        self.excuse_states.is_over || self.hearing.is_some_and(|it| it.is_at_end)
    }

    /// The excuse because of which `is_excused` holds. Only a condition of an excuse can excuse anything.
    pub fn excuse(&self, is_excused: impl FnOnce(Scene<'_>) -> bool) -> Option<&'static Excuse> {
        let hearing = Hearing::default();
        is_excused(Scene { hearing: Some(&hearing), ..*self }).then(|| hearing.granted.get())?
    }

    /// The answer to a question in which no excuse counts.
    pub(crate) fn without_excuses<T>(&self, ask: impl FnOnce(Scene<'_>) -> T) -> T {
        let refused = EXCUSES.iter().map(|it| it.name).chain([UNEXCUSED_LOSS.name]).collect();
        let hearing = Hearing { refused, ..Hearing::default() };
        ask(Scene { hearing: Some(&hearing), ..*self })
    }

    /// The excuses without which `look` would find a violation, each with this violation. It must find none with all.
    pub(crate) fn needed_excuses(
        &self,
        look: impl Fn(Scene<'_>) -> Option<Violation>,
    ) -> Vec<(&'static Excuse, Violation)> {
        if self.without_excuses(&look).is_none() {
            return Vec::new();
        }
        let mut hearing = Hearing { refused: vec![UNEXCUSED_LOSS.name], ..Hearing::default() };
        if let Some(violation) = look(Scene { hearing: Some(&hearing), ..*self }) {
            return vec![(&UNEXCUSED_LOSS, violation)];
        }
        let needed = EXCUSES.iter().filter_map(|excuse| {
            hearing.refused.push(excuse.name);
            let violation = look(Scene { hearing: Some(&hearing), ..*self })?;
            hearing.refused.pop();
            Some((excuse, violation))
        });
        needed.collect()
    }
}
