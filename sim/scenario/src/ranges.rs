//! Times that the seed draws: `"at": "20s..40s"`.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::rng::Rng;

use super::{file::Scenario, values::Span};

/// A time of the scenario that each seed chooses anew. Write `"20s..40s"` in its place, and Trial makes this entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TimeRange {
    /// The place of the time, as `--set` takes it: `faults.0.when.at`.
    pub path: String,
    /// The shortest time. It also stands in that place.
    pub from: Span,
    /// The longest time.
    pub to: Span,
}

impl TimeRange {
    /// The place as a JSON pointer.
    pub fn pointer(&self) -> String {
        format!("/{}", self.path.replace('.', "/"))
    }

    /// The time for a seed. All times are equally likely, in steps of a millisecond unless the range is tiny.
    pub fn drawn(&self, seed: u64) -> Span {
        let width = u64::try_from(self.to.0.saturating_sub(self.from.0).as_micros()).unwrap_or(u64::MAX - 1);
        let step = if width >= 10_000 { 1_000 } else { 1 };
        let steps = Rng::named(seed, &format!("range/{}", self.path)).below(width / step + 1);
        Span(self.from.0 + Duration::from_micros(steps * step))
    }
}

impl Scenario {
    /// The scenario with the times that `seed` draws in place of its ranges.
    #[must_use]
    pub fn with_drawn_times(&self, seed: u64) -> Scenario {
        let plain = Scenario { ranges: Vec::new(), ..self.clone() };
        if self.ranges.is_empty() {
            return plain;
        }
        let mut value = serde_json::to_value(plain).expect("a scenario can be written");
        for range in &self.ranges {
            if let Some(place) = value.pointer_mut(&range.pointer()) {
                *place = range.drawn(seed).to_string().into();
            }
        }
        Scenario::from_json(&value).expect("a range stands only where a time may")
    }
}
