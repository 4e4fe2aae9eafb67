//! Reads the names of planted bugs and checks on the command line, and finds the nearest right words for a wrong name.

use trial_model::{museum::Bug, printable::printable};
use trial_sim::{check::CATALOGUE, judge::require::REQUIREMENTS};

use crate::{
    museum::is_mutant,
    scenario::values::{BugName, CheckName},
};

/// At most this many right words are suggested.
const SUGGESTED: usize = 5;

/// Parses the name of a planted bug, or a ticket that names one bug: `truncate-to-local-hw`, `KIP-101`.
///
/// The error for an unknown name suggests the most similar names. The error for a ticket of several bugs lists them.
pub fn bug_name(text: &str) -> Result<BugName, String> {
    if let Some(bug) = Bug::from_slug(text) {
        return Ok(BugName(bug));
    }
    let has_ticket = |bug: &Bug| !is_mutant(*bug) && bug.ticket().eq_ignore_ascii_case(text.trim());
    let of_ticket: Vec<Bug> = Bug::ALL.iter().copied().filter(has_ticket).collect();
    match of_ticket[..] {
        [bug] => Ok(BugName(bug)),
        [] => {
            // The words of a ticket, such as `KIP`, say nothing about the bug.
            let is_ticket = ["KIP-", "KAFKA-"].iter().any(|kind| text.to_uppercase().starts_with(kind));
            let near = nearest(text, Bug::ALL.iter().map(|bug| bug.slug())).filter(|_| !is_ticket);
            Err(format!(
                "there is no bug `{text}`: {}",
                near.unwrap_or_else(|| "see `trial list bugs`".into())
            ))
        }
        _ => {
            let slugs: Vec<&str> = of_ticket.iter().map(|bug| bug.slug()).collect();
            Err(format!("`{text}` is the ticket of {} bugs: choose {}", slugs.len(), one_of(&slugs)))
        }
    }
}

/// Parses the name of a check. The error for an unknown name suggests the most similar names. `sometimes` is refused,
/// because it is a goal.
pub fn check_name(text: &str) -> Result<CheckName, String> {
    match CheckName::new(text) {
        CheckName::SOMETIMES => Err("`sometimes` is a goal, not a check: see `trial list checks`".into()),
        check if crate::scenario::rule_names::checks().contains(&check.0) => Ok(check),
        _ => {
            let near = nearest(text, CATALOGUE.iter().chain(REQUIREMENTS).map(|check| check.name));
            let near = near.unwrap_or_else(|| "see `trial list checks`".into());
            Err(format!("there is no check `{text}`: {near}"))
        }
    }
}

/// "did you mean `x`?" with the names that are spelled almost like `wrong`, or else with those that have most words in
/// common with it. `None` if no name is near.
pub fn nearest<'a>(wrong: &str, names: impl Iterator<Item = &'a str> + Clone) -> Option<String> {
    let lower = wrong.to_lowercase();
    let mut near = similar(wrong, names.clone());
    if near.is_empty() {
        let words: Vec<&str> = lower.split(|c: char| !c.is_alphanumeric()).filter(|w| w.len() > 2).collect();
        let shared = |name: &str| {
            let name = name.to_lowercase();
            words.iter().filter(|word| name.contains(**word)).count()
        };
        let most = names.clone().map(shared).max().filter(|most| *most > 0)?;
        near = names.filter(|name| shared(name) == most).collect();
    }
    let more = near.len() > SUGGESTED;
    near.truncate(SUGGESTED);
    Some(format!("did you mean {}{}?", one_of(&near), if more { " or another" } else { "" }))
}

/// `a`, `b` or `c`, each in backquotes.
pub fn one_of(names: &[&str]) -> String {
    let quoted: Vec<String> = names.iter().map(|name| format!("`{}`", printable(name))).collect();
    match &quoted[..] {
        [] => String::new(),
        [one] => one.clone(),
        [first @ .., last] => format!("{} or {last}", first.join(", ")),
    }
}

/// The names with the smallest edit distance from `wrong`, if that is small enough for a typo.
pub(crate) fn similar<'a>(wrong: &str, names: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    let lower = wrong.to_lowercase();
    // The distance is at least the difference of the lengths, which is cheaper.
    let length = lower.chars().count();
    let names = names.filter(|name| name.chars().count().abs_diff(length) <= 1 + name.chars().count() / 4);
    let near = names.map(|name| (strsim::damerau_levenshtein(&lower, &name.to_lowercase()), name));
    let near: Vec<_> = near.filter(|(distance, name)| *distance <= 1 + name.chars().count() / 4).collect();
    let least = near.iter().map(|it| it.0).min();
    near.into_iter().filter(|it| Some(it.0) == least).map(|it| it.1).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ticket_is_taken_if_it_names_one_bug() {
        for bug in Bug::ALL {
            assert_eq!(bug_name(bug.slug()), Ok(BugName(*bug)));
            let twins: Vec<&str> = Bug::ALL
                .iter()
                .filter(|other| other.ticket() == bug.ticket())
                .map(|other| other.slug())
                .collect();
            match (bug_name(bug.ticket()), &twins[..]) {
                (Ok(found), [only]) => assert_eq!(found.0.slug(), *only),
                (Err(why), _) if is_mutant(*bug) => assert!(why.contains("no bug"), "{why}"),
                (Err(why), many) => assert!(many.iter().all(|slug| why.contains(slug)), "{why}"),
                (found, many) => panic!("{}: {found:?} of {many:?}", bug.ticket()),
            }
        }
        assert_eq!(bug_name("kip-101"), bug_name("truncate-to-local-hw"));
    }

    #[test]
    fn a_wrong_name_gets_the_nearest_right_ones() {
        let names = ["isr.shrink", "isr.expand", "leader.elected"];
        let near = |wrong| nearest(wrong, names.iter().copied());
        assert_eq!(near("isr.expnad").as_deref(), Some("did you mean `isr.expand`?"));
        assert_eq!(near("the-isr-grows").as_deref(), Some("did you mean `isr.shrink` or `isr.expand`?"));
        assert_eq!(near("banana"), None);
        let why = check_name("duplicates").expect_err("it is no check");
        assert!(why.contains("`no_duplicates`") && why.len() < 200, "{why}");
    }
}
