//! Says in words what a shrunk scenario shows.

use trial_sim::Run;

/// Up to this many faults are listed. If there are more, only their number is given.
const LISTED: usize = 4;

/// What happens in the failing run of a shrunk scenario; `None` if it does not fail. This replaces the description of
/// the original scenario, which may mention parts that are gone.
pub fn shown(run: &Run, has_stub_faults: bool) -> Option<String> {
    let first = run.violations.first()?;
    let mut faults: Vec<&str> = run.faults.iter().map(|fault| fault.what.as_str()).collect();
    faults.dedup();
    faults.extend(has_stub_faults.then_some("a stub is slow or fails"));
    let faults = match faults.len() {
        0 => "No fault is needed.".into(),
        1..=LISTED => format!("Faults: {}.", faults.join("; ")),
        many => format!("{many} faults lead to it."),
    };
    Some(format!("{} ({}). {faults}", first.headline, first.check))
}
