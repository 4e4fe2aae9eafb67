//! `preempt`: stalls the threads of a program, one at a time, so that the others overtake them.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, kind};
use crate::{names::Selector, values::Span};

/// Stalls the threads of a program, after system calls and between any two instructions.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Preempt {
    /// The program, such as `"app"`.
    pub node: Selector,
    /// The longest stall, from `"1ms"` to `"1s"`. The next record should arrive within it.
    pub by: Span,
    /// How many instructions may be single-stepped in all. With 0, threads stall only after system calls. Default: 100000.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub steps: Option<u32>,
    /// Stalls only the first thread that gets here, for all of `by`. `trial shrink` writes it. Default: random places.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub only: Option<StallPoint>,
}

/// A place in a program's code. It changes with the program, its runtime and its libraries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StallPoint {
    /// The hash of a system call and its place in the code.
    pub site: u32,
    /// The instructions after that call.
    pub instructions: u32,
}

impl Preempt {
    /// The least `by`.
    pub const SHORTEST: Span = Span(Duration::from_millis(1));
    /// The greatest `by`. A much longer stall would look like a hang.
    pub const LONGEST: Span = Span(Duration::from_secs(1));

    /// How many instructions may be single-stepped.
    pub fn steps(&self) -> u32 {
        self.steps.unwrap_or(100_000)
    }
}

impl Disturbance for kind::Preempt {
    type Fields = Preempt;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Process,
        length: Length::Lasts,
        on_sockets: Err("only the threads of a simulated program can be stalled"),
    };

    fn parts(it: &mut Preempt) -> Parts<'_> {
        vec![("node", Part::Node(&mut it.node))]
    }
}
