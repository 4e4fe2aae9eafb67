//! Whether Trial makes the JVMs of a program start faster, and what it has added to them.

use serde::{Deserialize, Serialize};
use trial_scenario::{Scenario, file::Program};

/// The entry of `origin.build` that says whether the JVMs of a recorded run were tuned by default.
pub const TUNES_JVM: &str = "tune_jvm";

/// What Trial has changed in the `java` commands of one program.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct JvmTuning {
    /// The options that it has added.
    pub options: Vec<String>,
    /// Whether a Spring Boot application has started from its extracted jars, without its launcher.
    pub without_spring_launcher: bool,
}

impl JvmTuning {
    /// Adds what another JVM of the program has got.
    pub fn add(&mut self, other: &JvmTuning) {
        let new: Vec<String> =
            other.options.iter().filter(|it| !self.options.contains(it)).cloned().collect();
        self.options.extend(new);
        self.without_spring_launcher |= other.without_spring_launcher;
    }

    /// The changes in a few words: `C1, the serial collector and an AOT cache`.
    pub fn in_words(&self) -> String {
        let has = |start: &str| self.options.iter().any(|it| it.starts_with(start));
        let all = [
            (has("-XX:TieredStopAtLevel"), "C1"),
            (has("-XX:+UseSerialGC"), "the serial collector"),
            (self.without_spring_launcher, "extracted jars"),
            (has("-XX:AOTCache"), "an AOT cache"),
            (has("-XX:SharedArchiveFile"), "a class archive"),
        ];
        let words: Vec<&str> = all.into_iter().filter(|it| it.0).map(|it| it.1).collect();
        match words.split_last() {
            Some((last, others)) if !others.is_empty() => format!("{} and {last}", others.join(", ")),
            _ => words.concat(),
        }
    }
}

/// The default of `tune_jvm`. A run that was recorded without tuning keeps its commands, and so its trace.
pub fn tunes_by_default(scenario: &Scenario) -> bool {
    let build = scenario.origin.as_ref().map(|it| &it.build).filter(|it| it.contains_key("binary"));
    build.is_none_or(|it| it.get(TUNES_JVM).is_some_and(|it| it == "true"))
}

/// Whether the JVMs of a program are tuned.
pub fn tunes_jvm(scenario: &Scenario, program: &Program) -> bool {
    program.tune_jvm.unwrap_or_else(|| tunes_by_default(scenario))
}
