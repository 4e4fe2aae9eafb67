//! Which hangs a report shows, and its lines about them.

use trial_sim::{
    Run,
    guests::hang::{Hang, HangSymptom},
};

use super::{Verdict, failure::paragraph, words::seconds};

/// The file of a run or a bucket with all stacks of its hangs.
pub const STACKS: &str = "stacks.txt";
/// A report shows the stacks of this many programs.
pub const SHOWN: usize = 2;

/// At most one hang for each program, the surest first.
pub(super) fn of(run: &Run, verdict: Verdict) -> Vec<Hang> {
    let stuck = run.programs.findings.iter().filter_map(|it| {
        let (node, program) = (it.node, it.program.clone());
        Some(Hang { node, program, at: it.stuck_at?, symptom: HangSymptom::Finding, stacks: Vec::new() })
    });
    let all = run.programs.hangs.iter().cloned().chain(stuck);
    let mut all: Vec<Hang> = all.filter(|it| it.symptom.is_sure() || verdict == Verdict::Fail).collect();
    // A service is also silent when the load has ended.
    if let Some(trail) = run.violations.first().and_then(|it| it.evidence.input.as_ref()) {
        all.retain(|it| it.symptom != HangSymptom::Silent || trail.awaited.contains(&it.node));
    }
    all.sort_by_key(|it| (it.node, it.symptom));
    all.dedup_by_key(|it| it.node);
    all.sort_by_key(|it| it.symptom);
    all
}

/// `app at 1.000000 s, while it computes`.
pub fn heading(hang: &Hang) -> String {
    let when = match hang.symptom {
        HangSymptom::EndlessLoop => "while it computes",
        HangSymptom::NeverEnds => "when its time is over",
        HangSymptom::IgnoresSigterm => "when it is killed after SIGTERM",
        HangSymptom::Finding => "while its client is stuck",
        HangSymptom::Silent => "when it still runs, but neither produces nor fetches",
    };
    format!("{} at {} s, {when}", hang.program, seconds(hang.at, 6))
}

/// The lines about the hangs that have stacks.
pub fn lines(hangs: &[Hang]) -> Vec<String> {
    let block = |it: &Hang| {
        [paragraph("stacks", &heading(it), 2), it.stacks.iter().map(|it| format!("{:12}{it}", "")).collect()]
    };
    hangs.iter().filter(|it| !it.stacks.is_empty()).take(SHOWN).flat_map(block).flatten().collect()
}
