//! The names of checks and excuses. A scenario's types take any name, because only the judge knows them.

use trial_sim::{
    check::CATALOGUE,
    judge::{excuse::EXCUSES, require::REQUIREMENTS},
    scenario::names::unknown,
};

use super::{
    Scenario,
    diagnostic::Problem,
    file::{Expect, Requirement},
    text::JsonLocation,
    types::unknown_name,
    values::{CheckName, ExcuseName},
};

/// The checks, the requirements, and `sometimes`.
pub fn checks() -> Vec<&'static str> {
    CATALOGUE.iter().chain(REQUIREMENTS).map(|check| check.name).chain([CheckName::SOMETIMES.0]).collect()
}

/// The excuses, and `all`.
pub fn excuses() -> Vec<&'static str> {
    EXCUSES.iter().map(|excuse| excuse.name).chain([ExcuseName::ALL.0]).collect()
}

/// Parses the name of an excuse. The error lists the names.
pub fn excuse_name(text: &str) -> Result<ExcuseName, String> {
    let known = excuses();
    known.contains(&text).then(|| ExcuseName::new(text)).ok_or_else(|| unknown("excuse", text, &known))
}

/// A problem for each name in `scenario` that the judge does not know.
pub(super) fn problems(scenario: &Scenario, root: JsonLocation<'_>) -> Vec<Problem> {
    let known = checks();
    let check = |name: CheckName, at: JsonLocation<'_>, path: String| {
        (!known.contains(&name.0)).then(|| unknown_name("check", name.0, &known, at.bytes(), &path))
    };
    let mut problems = Vec::new();
    for (nth, property) in scenario.properties.iter().enumerate() {
        let at = root.key("properties").nth(nth).key("check");
        problems.extend(check(property.check, at, format!("properties[{nth}].check")));
    }
    let (at, violated) = (root.key("expect").key("violates"), scenario.expect.violated());
    for (nth, name) in violated.iter().enumerate() {
        problems.extend(match violated.len() {
            1 => check(*name, at, "expect.violates".into()),
            _ => check(*name, at.nth(nth), format!("expect.violates[{nth}]")),
        });
    }
    if let Expect::Excused(name) = scenario.expect {
        problems.extend(of_excuse(name, root.key("expect").key("excused"), "expect.excused"));
    }
    for (nth, requirement) in scenario.require.iter().enumerate() {
        problems.extend(of_requirement(
            requirement,
            root.key("require").nth(nth),
            &format!("require[{nth}]."),
        ));
    }
    problems
}

/// The problem of a requirement that names an unknown excuse. `within` is its path, with a final dot.
pub(super) fn of_requirement(
    requirement: &Requirement,
    at: JsonLocation<'_>,
    within: &str,
) -> Option<Problem> {
    let Requirement::NoExcuse(name) = requirement else { return None };
    of_excuse(*name, at.key("no_excuse"), &format!("{within}no_excuse"))
}

fn of_excuse(name: ExcuseName, at: JsonLocation<'_>, path: &str) -> Option<Problem> {
    let known = excuses();
    (!known.contains(&name.0)).then(|| unknown_name("excuse", name.0, &known, at.bytes(), path))
}
