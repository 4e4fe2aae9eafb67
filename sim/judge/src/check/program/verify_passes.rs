//! Is the user's own judge content with what the programs have done? (`P-verify`)

use trial_model::event::{Event, EventKind};
use trial_scenario::{file::Verify, values::Span};
use trial_trace::names::VERIFY;

use super::{Check, Finding, Found, Hears, Scene, Violation, declare};
use crate::{
    failure::{FailureReader, ProcessExit, output::failure_in},
    require::Outcome,
};

declare! {
    safety(verify_passes, "P-verify").only_with_programs();
    about "The command `verify` ends with exit code 0, and prints no line that begins with `FAIL`.";
    needs [WholeRun];
    judged_by Check: VerifyPasses::default();
    leads_to [];
    relies_on Nothing;
    finds VerifyFails "verify fails: {detail}";
    finds VerifyNeverEnds "verify does not end";
}

#[derive(Default)]
struct VerifyPasses {
    /// The failures that it has printed. They are reported when it ends.
    printed: Vec<String>,
}

impl Check for VerifyPasses {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::ProgramPrinted, EventKind::ProgramEnded], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let (status, asked) = match event {
            _ if scene.node != VERIFY => return,
            Event::ProgramPrinted { line } => return self.printed.extend(failure_in(line).map(String::from)),
            Event::ProgramEnded { status, asked } => (*status, *asked),
            _ => return,
        };
        let programs = &scene.history.programs;
        let context = &scene.setup.program_context;
        let mut reader = FailureReader::new(context);
        let of_verify = |violation: Violation| Some(programs.with_refusals(violation.by(VERIFY), VERIFY));
        for failure in self.printed.drain(..) {
            if found.has_room_for(INFO.name) {
                found.report_distinct(|_| of_verify(reader.printed(Finding::VerifyFails, None, &failure)));
            }
        }
        let lines = programs.output.lines(VERIFY);
        let exit = ProcessExit { name: Verify::NAME, status, at: scene.at, after_sigterm: false, lines };
        let violation = if asked {
            let headline = format!("verify has not ended after {}", Span(Verify::PATIENCE));
            Violation::new(Finding::VerifyNeverEnds, headline)
        } else if status != 0 && !exit.repeats_printed_failure(true) {
            reader.exited(Finding::VerifyFails, exit)
        } else {
            return;
        };
        found.report_distinct(|_| of_verify(programs.with_last_words(violation, VERIFY)));
    }

    fn doubt(&self, run: Outcome<'_>) -> Option<String> {
        let wire = &run.scene.history.wire;
        let last = wire.nodes.get(&VERIFY).and_then(|it| it.lives.last());
        if last.is_none_or(|life| life.ended.is_none()) {
            return Some("the run ended before verify did".into());
        }
        let why =
            "the first run of verify failed, and what it committed or wrote may have changed the second";
        (wire.provisional_failure.is_some() && wire.provisional_has_written).then(|| why.into())
    }
}

#[cfg(test)]
mod tests {
    use trial_model::event::Event;

    use super::{INFO, VERIFY};
    use crate::testing::*;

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
