//! Compares the violations of a run with what its scenario expects.

use trial_scenario::{expect::Expect, values::ExcuseName};

use crate::{
    check::{CATALOGUE, Kind, info},
    consequences::{consequences_of, leads_to},
    excuse::Excused,
};

/// What an [`Expect`] means for the checks.
pub trait Expectation {
    /// The excuse that a run should need, unless it is among those that it has needed.
    fn missing_excuse(&self, excused: &[Excused]) -> Option<ExcuseName>;

    /// The first of the failed checks that was not expected to fail. The checks that are named here are expected to
    /// fail, and so are checks that can fail as their consequence, and early checks that lead to them.
    fn first_unexpected<'a>(&self, failed: impl IntoIterator<Item = &'a str>) -> Option<&'a str>;

    /// The failed check that a report is about: the first unexpected one, or else the first that is named here, or else
    /// the first one. A liveness check goes before its consequences: it is noticed only at the end, as they are.
    fn reported<'a>(&self, failed: &[&'a str]) -> Option<&'a str>;
}

impl Expectation for Expect {
    fn missing_excuse(&self, excused: &[Excused]) -> Option<ExcuseName> {
        let Expect::Excused(name) = self else { return None };
        Some(*name).filter(|name| !excused.iter().any(|it| name.means(it.excuse.name)))
    }

    fn first_unexpected<'a>(&self, failed: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
        let named: Vec<&str> = self.violated().iter().map(|check| check.0).collect();
        let consequences = consequences_of(&named, CATALOGUE);
        let is_early = |check: &str| info(check).is_some_and(|it| it.is_early);
        let precedes = |check: &str| is_early(check) && named.iter().any(|it| leads_to(check, it));
        failed
            .into_iter()
            .find(|check| !named.contains(check) && !consequences.contains(check) && !precedes(check))
    }

    fn reported<'a>(&self, failed: &[&'a str]) -> Option<&'a str> {
        let named =
            || self.violated().iter().find_map(|named| failed.iter().find(|check| **check == named.0));
        let first = self.first_unexpected(failed.iter().copied());
        let cause = first.and_then(|first| {
            let is_liveness =
                |name: &str| CATALOGUE.iter().any(|it| it.name == name && it.kind == Kind::Liveness);
            let leads_there = |check: &&&str| {
                self.first_unexpected([**check]).is_some()
                    && is_liveness(check)
                    && !is_liveness(first)
                    && leads_to(check, first)
            };
            failed.iter().find(leads_there).copied()
        });
        cause.or(first).or_else(|| named().or(failed.first()).copied())
    }
}

#[cfg(test)]
mod tests {
    use trial_scenario::values::CheckName;

    use super::*;

    #[test]
    fn consequences_are_expected_too() {
        let expect = Expect::Violates(CheckName("acked_records_are_readable").into());
        assert_eq!(expect.first_unexpected(["acked_records_are_readable", "acked_records_are_read"]), None);
        assert_eq!(expect.first_unexpected(["acked_records_are_read", "no_panics"]), Some("no_panics"));
        assert_eq!(Expect::Pass.first_unexpected(["no_panics"]), Some("no_panics"));
        assert_eq!(
            expect.reported(&["acked_records_are_read", "acked_records_are_readable"]),
            Some("acked_records_are_readable")
        );
        assert_eq!(expect.reported(&["acked_records_are_readable", "no_panics"]), Some("no_panics"));
        // A dead broker is the cause of unread records, although the check notices it later.
        assert_eq!(
            Expect::Pass.reported(&["acked_records_are_read", "nodes_stay_up"]),
            Some("nodes_stay_up")
        );
    }
}
