//! The lines of a report about stalled threads.

use std::time::Duration;

use trial_sim::guests::stall::Stall;

use super::{
    failure::paragraph,
    words::{counted, seconds},
};
use crate::scenario::values::Span;

/// Each single stall with its stack, and the number of random ones.
pub fn lines(stalls: &[Stall]) -> Vec<String> {
    let mut lines = Vec::new();
    for it in stalls.iter().filter(|it| it.is_only) {
        let (at, length) = (seconds(it.at, 6), Span(Duration::from_nanos(it.length)));
        let text =
            format!("a thread of {} stalls at {at} s for {length}, while the others go on", it.program);
        lines.extend(paragraph("stall", &text, 2));
        lines.extend(it.stack.iter().map(|it| format!("{:12}{it}", "")));
    }
    if let random @ 1.. = stalls.iter().filter(|it| !it.is_only).count() {
        let count = counted(random, "random stall");
        let text = format!("threads had {count}; if one is the cause, `trial shrink` finds it");
        lines.extend(paragraph("stalls", &text, 2));
    }
    lines
}
