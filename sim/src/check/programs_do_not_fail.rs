//! Does a program say that it has failed: by its exit code, a printed line or an assertion? (`P-fail`)

use trial_model::event::{Event, EventKind};

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};
use crate::{
    judge::programs::{failure_in, gist, how_it_ends},
    trace::names::VERIFY,
};

declare! {
    safety(programs_do_not_fail, "P-fail").only_with_programs();
    about "No program ends with an error, prints a line that begins with `FAIL`, or breaks an assertion.";
    judged_by Check: ProgramsDoNotFail;
    leads_to [];
    finds ProgramEndsWithError "{node} ends with the status {detail}";
    finds ProgramPrintsFailure "{node} prints the failure {detail}";
    finds ProgramBreaksAssertion "{node} breaks the assertion {detail}";
}

struct ProgramsDoNotFail;

impl Check for ProgramsDoNotFail {
    fn hears(&self) -> Hears {
        let after = &[EventKind::ProgramPrinted, EventKind::ProgramAsserted, EventKind::ProgramEnded];
        Hears { after, ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let (node, programs) = (scene.node, &scene.history.programs);
        match event {
            Event::ProgramPrinted { line } if node != VERIFY => {
                let Some(failure) = failure_in(line) else { return };
                found.report(INFO.name, |n| {
                    let violation = Violation::new(
                        Finding::ProgramPrintsFailure,
                        format!("{}: {failure}", Name(n, node)),
                    );
                    programs.with_refusals(violation.by(node).detailed(gist(failure)), node)
                });
            }
            Event::ProgramAsserted { message, is_goal: false, holds: false, details } => {
                found.report(INFO.name, |n| {
                    let headline = format!("{} breaks its assertion: {message}", Name(n, node));
                    let violation =
                        Violation::new(Finding::ProgramBreaksAssertion, headline).by(node).detailed(message);
                    if details.is_empty() { violation } else { violation.line(Label::Where, details.clone()) }
                })
            }
            Event::ProgramEnded { status, asked: false }
                if *status != 0 && node != VERIFY && !scene.setup.may_fail.contains(&node) =>
            {
                found.report(INFO.name, |n| {
                    let headline = format!("{} {}", Name(n, node), how_it_ends(*status));
                    let detail = format!("{status} {}", gist(programs.last_line(node).unwrap_or_default()));
                    let violation =
                        Violation::new(Finding::ProgramEndsWithError, headline).by(node).detailed(detail);
                    let violation = programs.with_last_words(programs.with_refusals(violation, node), node);
                    violation.line(
                        Label::Allowed,
                        "with `\"may_fail\": true`, if the program counts on a restart".into(),
                    )
                });
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use trial_model::event::Event;

    use super::INFO;
    use crate::judge::testing::*;

    #[test]
    fn an_error_fails_unless_the_program_was_asked_to_end_or_may_fail() {
        let mut bench =
            Bench::with(INFO.name, |setup| (setup.programs, setup.may_fail) = (vec![P1, C1], vec![C1]))
                .begun();
        let ended = |status, asked| Event::ProgramEnded { status, asked };
        bench.say(P1, ended(0, false)).say(P1, ended(143, true)).say(C1, ended(1, false));
        bench.say(P1, Event::ProgramPrinted { line: "FAILOVER begins".into() });
        assert_eq!(bench.fired(), 0);
        bench.say(P1, ended(1, false)).say(C1, Event::ProgramPrinted { line: "FAIL too many".into() });
        assert_eq!(bench.fired(), 2);
    }
}
