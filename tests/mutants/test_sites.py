"""Compiles a small program with all its switches, and runs each mutant."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from search import CHANGES, FOREIGN, FOUND, SAME, Campaign, outcome
from sites import sites_of, with_switches

PROGRAM = b"""
enum Bug { Planted }
fn has(_: Bug) -> bool { false }
#[derive(Debug, Default)]
struct Log { end: u32, kept: Vec<u32> }
impl Log {
    const fn most() -> u32 { if 1 < 2 { 3 } else { 0 } }
    fn note(&self) {}
    fn audit(&self) -> bool { self.end < 9 }
    fn append(&mut self, size: u32) {
        if has(Bug::Planted) { self.end = 99; } else if size < Log::most() && size != 1 {
            self.kept.push(size);
        }
        self.end += size;
        self.note();
    }
}
fn main() {
    let mut log = Log::default();
    (1..4).for_each(|size| log.append(size));
    println!("{} {:?}", log.end, log.kept);
}
#[cfg(test)]
mod tests { fn helper(log: &mut super::Log) { log.end = 0; } }
"""


class Mutants(unittest.TestCase):
    def test_each_switch_changes_what_its_kind_says_and_nothing_else(self):
        sites = [it for it in sites_of("log.rs", PROGRAM) if it.function != "main"]
        with tempfile.TemporaryDirectory() as place:
            mutated = with_switches(PROGRAM, dict(enumerate(sites)))
            self.assertEqual(mutated.count(b"\n"), PROGRAM.count(b"\n"))
            Path(place, "main.rs").write_bytes(mutated + b"mod switch;")
            Path(place, "switch.rs").write_bytes(Path(__file__).with_name("switch.rs").read_bytes())
            subprocess.run(["rustc", "--edition=2024", "-Awarnings", "main.rs"], cwd=place, check=True)

            def printed(**variables):
                return subprocess.check_output([Path(place, "main")], env=os.environ | variables, text=True).strip()

            self.assertEqual(printed(TRIAL_REACHED=f"{place}/reached"), "6 [2]")
            self.assertEqual(len(Path(place, "reached").read_text().split()), len(sites))
            seen = {(it.kind, it.text): printed(TRIAL_MUTANT=str(nth)) for nth, it in enumerate(sites)}
        expected = {
            ("return", "self.end += size;"): "0 [2]",
            ("negated", "size < Log::most()"): "6 [3]",
            ("negated", "size != 1"): "6 [1]",
            ("bound", "size < Log::most()"): "6 [2, 3]",
            ("call", "self.kept.push(size);"): "6 []",
            ("field", "self.end += size;"): "0 [2]",
        }
        self.assertEqual(seen, expected)

    def test_tests_and_events_have_no_mutants(self):
        for file in ["log/tests.rs", "consumer/tests/leaving.rs", "event/text.rs"]:
            self.assertEqual(sites_of(file, PROGRAM), [], file)

    def test_only_a_failure_within_the_budget_that_needs_the_mutant_is_a_find(self):
        clean = Campaign(["a", "b", "c", "d"], None, 30)
        for mutated, sort in [
            (Campaign(["a", "x"], "no_panics", 2), FOUND),
            (Campaign(["a", "x"], "no_panics", 31), CHANGES),
            (Campaign(["a", "x"], "no_panics", 2, is_foreign=True), FOREIGN),
            (Campaign(["a", "b", "c"], None, 30), SAME),
            (Campaign(["a"], None, 30), CHANGES),
        ]:
            self.assertEqual(outcome(mutated, clean, 30).sort, sort, mutated)
