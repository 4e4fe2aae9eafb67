//! Is the user's own judge content with what the programs have done? (`P-verify`)

use trial_model::event::{Event, EventKind};

use super::{Check, Finding, Found, Hears, Scene, Violation, declare};
use crate::{
    judge::programs::{failure_in, gist, how_it_ends},
    scenario::{file::Verify, values::Span},
    trace::names::VERIFY,
};

declare! {
    safety(verify_passes, "P-verify").only_with_programs();
    about "The command `verify` ends with exit code 0, and prints no line that begins with `FAIL`.";
    judged_by Check: VerifyPasses::default();
    leads_to [];
    finds VerifyFails "verify fails: {detail}";
    finds VerifyNeverEnds "verify does not end";
}

#[derive(Default)]
struct VerifyPasses {
    /// The first failure that it has printed.
    printed: Option<String>,
}

impl Check for VerifyPasses {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::ProgramPrinted, EventKind::ProgramEnded], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let programs = &scene.history.programs;
        let last_words = |violation| programs.with_last_words(violation, VERIFY);
        let violation = match (event, &self.printed) {
            _ if scene.node != VERIFY => return,
            (Event::ProgramPrinted { line }, None) => {
                return self.printed = failure_in(line).map(String::from);
            }
            (Event::ProgramEnded { .. }, Some(failure)) => {
                Violation::new(Finding::VerifyFails, failure).detailed(gist(failure))
            }
            (Event::ProgramEnded { asked: true, .. }, None) => last_words(Violation::new(
                Finding::VerifyNeverEnds,
                format!("verify has not ended after {}", Span(Verify::PATIENCE)),
            )),
            (Event::ProgramEnded { status, .. }, None) if *status != 0 => {
                let last = programs.last_line(VERIFY).unwrap_or_default();
                last_words(
                    Violation::new(Finding::VerifyFails, format!("verify {}", how_it_ends(*status)))
                        .detailed(gist(last)),
                )
            }
            _ => return,
        };
        found.report(INFO.name, |_| programs.with_refusals(violation.by(VERIFY), VERIFY));
    }
}

#[cfg(test)]
mod tests {
    use trial_model::event::Event;

    use super::{INFO, VERIFY};
    use crate::judge::testing::*;

    #[test]
    fn the_printed_failure_is_the_headline_whatever_the_exit_code() {
        let mut bench = Bench::with(INFO.name, |setup| setup.programs = vec![VERIFY]).begun();
        let ended = || Event::ProgramEnded { status: 0, asked: false };
        assert_eq!(bench.say(VERIFY, ended()).fired(), 0);
        bench.say(
            VERIFY,
            Event::ProgramPrinted { line: "FAIL 19 orders are not booked: orders-0 @144".into() },
        );
        let [violation] = bench.say(VERIFY, ended()).judge.violations() else { panic!("it fails once") };
        assert_eq!(violation.headline, "19 orders are not booked: orders-0 @144");
        assert_eq!(violation.detail, "orders are not booked");
    }
}
