"""Runs Trial for one bug, and attributes the failures."""

import json
import re
import subprocess
from contextlib import closing
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from evidence import Event, Run
from install import BenchmarkError, Installed, call, install
from processes import ProcessTree
from table import Bug

Json = dict[str, Any]
SCENARIO = "app.scenario.json"
KINDS = ["program.*", "produce.duplicate", "node.crash", "quota.throttle"]
EVENT = re.compile(r"^ *(\d+\.\d+) +(.+?) +((?:program|produce|node|quota)\.\w+) *(.*)", re.MULTILINE)


@dataclass
class Failure:
    headline: str
    repro: str
    runs: int = 0


@dataclass
class Outcome:
    cpu_seconds: float = 0
    runs: int = 0
    found: Failure | None = None
    others: dict[str, Failure] = field(default_factory=dict)


def read_scenario(file: Path) -> Json:
    return dict(json.loads(re.sub(r"^\s*//.*", "", file.read_text(), flags=re.MULTILINE)))


@dataclass
class Experiment:
    trial: str
    bug: Bug
    folder: Path
    apps: dict[str, Installed] = field(default_factory=dict)

    def app(self, version: str) -> Installed:
        """The program with that version, and the scenario that Trial writes for it."""
        if version not in self.apps:
            program = self.bug.program
            app = self.apps[version] = install(program, version, self.folder / version)
            words = ["--program", app.command, "--verify", f"sh verify.sh {program.verify}"]
            if not program.verify.startswith("writer"):
                words += ["--input", "orders"]
            call(app.folder, self.trial, "new", SCENARIO, *words, env=app.env)
        return self.apps[version]

    def scenario(self, version: str) -> Json:
        return read_scenario(self.app(version).folder / SCENARIO)

    def run(self, version: str, scenario: Json, name: str) -> Run:
        """Runs a scenario or repro with that version. Its run directory is NAME-VERSION/latest."""
        app, out = self.app(version), self.folder / f"{name}-{version}"
        file = self.folder / f"{out.name}.scenario.json"
        plain = {key: value for key, value in scenario.items() if key not in ("origin", "$schema")}
        file.write_text(json.dumps({**plain, "folder": version}, indent=2))
        words = [self.trial, "run", str(file), "--format=json", "--no-ci", f"--out={out}"]
        ended = subprocess.run(words, cwd=app.folder, env=app.env, capture_output=True, text=True, check=False)
        if ended.returncode not in (0, 1, 3):
            raise BenchmarkError(f"{file} does not run:\n{ended.stdout}{ended.stderr}")
        result = json.loads(ended.stdout)
        violations = [f"{it['check']}: {it['headline']}" for it in result["violations"]]
        events = []
        if any(re.search(self.bug.failure, it) for it in violations):
            only = [f"--only={it}" for it in KINDS]
            trace = call(app.folder, self.trial, "trace", "show", out / "latest", "-vv", "--color=never", *only)
            events = [Event(float(it[1]), it[2], it[3], it[4]) for it in EVENT.finditer(trace)]
        findings = [json.dumps(it) for it in result.get("client_findings", [])]
        stacks = "".join(it.read_text() for it in out.glob("latest/stacks.txt"))
        return Run(result["verdict"], violations, findings, events, stacks)

    def attribute(self, version: str, repro: Json, name: str) -> Failure | None:
        """The failure, if the repro shows the bug. With the bad version, the fixed one must be free of it."""
        bug = self.bug
        violation = bug.shown_by(self.run(version, repro, name))
        if not violation or (version == bug.bad and bug.shown_by(self.run(bug.fixed, repro, name))):
            return None
        return Failure(violation, str(self.folder / f"{name}-{version}.scenario.json"), 1)

    def examine(self, version: str, line: Json, outcome: Outcome) -> None:
        """Adds a failing run of the campaign to the outcome."""
        name, kind, headline = f"run-{line['index']}", line["failure"], line["headline"]
        kept = next(self.folder.glob(f"fuzz/latest/buckets/**/{name}.json"), None)
        # A run that has killed or outlasted its worker is not repeated outside of one.
        if not kind.startswith("run_"):
            # A bucket keeps only its first runs. The others are drawn again from their seeds.
            repro = read_scenario(kept) if kept else {**self.scenario(version), "seed": line["seed"]}
            outcome.found = self.attribute(version, repro, name)
        if not outcome.found:
            outcome.others.setdefault(kind, Failure(headline, str(kept))).runs += 1

    def search(self, version: str, budget: float, base: str, jobs: int) -> Outcome:
        """Runs a campaign until it shows the bug, or has used the budget."""
        app, log, outcome = self.app(version), self.folder / "fuzz.log", Outcome()
        words = [self.trial, "fuzz", SCENARIO, f"--base={base}", f"--jobs={jobs}", f"--out={self.folder}"]
        words += ["--seeds=1000000", "--run-timeout=10m", "--shrink-time=0s", "--no-regressions"]
        words += ["--format=jsonl", "--no-ci"]
        with closing(ProcessTree(words, app.folder, app.env, log)) as campaign:
            for line in map(json.loads, campaign.lines(budget)):
                outcome.runs += 1
                if line["failure"]:
                    with campaign.paused():
                        self.examine(version, line, outcome)
                if outcome.found:
                    break
            outcome.cpu_seconds = campaign.cpu_seconds
        if not outcome.found and outcome.cpu_seconds < budget:
            raise BenchmarkError(f"the campaign ended after {outcome.runs} runs:\n{log.read_text()}")
        return outcome
