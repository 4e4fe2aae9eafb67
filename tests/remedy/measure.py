#!/usr/bin/env python3
"""Does `trial remedy` find a cure after one random setting has broken a scenario?

A draw takes a built-in scenario, a key of `trial list config` with numbers or choices, and a value. It is a case if it
breaks a requirement that held with 22 seeds before. The requirements are those that the scenario meets: no
loss, gaps, duplicates or failed steps, and twice its latencies. The recommended cure must then pass `trial run` with
the first seed, and with five new ones, as far as the original scenario does.

Fails if fewer than 90 % are cured, or if the median exceeds 60 CPU seconds. TRIAL names the program.
"""

import argparse
import json
import math
import os
import random
import re
import resource
import statistics
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
TRIAL = os.environ.get("TRIAL", str(ROOT / "target/debug/trial-under-test"))
# These folders test Trial itself.
INTERNAL = {"bench", "excuses", "gate", "kafka", "museum", "regressions", "soak"}
PLAIN = ["no_loss", "no_duplicate_processing", "no_gaps", "no_failed_steps"]
REQUIREMENTS = {*PLAIN, "produce_latency", "lag"}
# Keys that have a field in the workload.
FIELDS = {"acks": "acks", "enable.idempotence": "idempotent", "max.in.flight.requests.per.connection": "max_in_flight"}
LARGEST_VALUE = 10**7
RUN_SECONDS, REMEDY_SECONDS = 5, 180


@dataclass(frozen=True)
class Result:
    """What a command of Trial has answered. `document` is empty after an error, and at the CPU limit."""

    code: int
    document: Any
    scenario: Any
    seconds: float

    def violated(self) -> set[str]:
        return {it["check"] for it in self.document.get("violations", [])}


def trial(*words: object, limit: int) -> Result:
    before = os.times()
    with tempfile.TemporaryDirectory() as out:
        done = subprocess.run(
            [TRIAL, *map(str, words), "--format", "json", "--out", out],
            capture_output=True,
            preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_CPU, (limit, limit)),
        )
        saved = Path(out, "latest/scenario.json")
        scenario = json.loads(saved.read_text()) if saved.exists() else {}
    scenario.pop("origin", None)
    seconds = sum(os.times()[2:4]) - sum(before[2:4])
    return Result(done.returncode, json.loads(done.stdout) if done.returncode in (0, 1) else {}, scenario, seconds)


def run(file: Path, seed: int, *changes: str) -> Result:
    return trial("run", file, "--seed", seed, "--trace", "none", *(f"--set={it}" for it in changes), limit=RUN_SECONDS)


def latency_limits(waits: list[Any]) -> dict[str, str]:
    return {key: f"{2 * max(it[key] for it in waits) // 10**6 + 100}ms" for key in ("p50", "max")}


@cache
def with_requirements(source: Path, work: Path, steps: int) -> Path | None:
    """The scenario with what it meets, if it passes and is small enough."""
    first = run(source, 1)
    if first.document.get("verdict") != "pass" or first.document["steps"] > steps:
        return None
    clients = first.document.get("clients", {})
    demands: dict[str, Any] = {name: name for name in PLAIN}
    for name, role, field in [("produce_latency", "producers", "all_waits"), ("lag", "groups", "waits")]:
        if waits := [it[field] for it in clients.get(role, []) if field in it]:
            demands[name] = {name: latency_limits(waits)}
    file = work / source.name

    def requiring(names: list[str], seed: int) -> Result:
        require = [demands[name] for name in names]
        file.write_text(json.dumps({**first.scenario, "expect": "pass", "require": require}))
        return run(file, seed)

    met = [name for name in demands if requiring([name], 1).code == 0]
    return file if met and requiring(met, 1).code == 0 else None


@cache
def always_passes(file: Path) -> bool:
    return trial("fuzz", file, "--seeds=21", "--seed=1", "--shrink-time=0s", "--no-regressions", limit=60).code == 0


def paths(scenario: Any, role: str, key: str) -> Iterator[str]:
    """Where this scenario can set the key."""
    topology = scenario["topology"]
    if role in ("broker", "controller"):
        yield f"topology.{role}_config[{key}]"
    elif role == "topic":
        yield from (f"topology.topics.{nth}.config[{key}]" for nth in range(len(topology.get("topics", []))))
    elif role in ("producer", "consumer"):
        for nth, (kind,) in enumerate(scenario["workload"]):
            if kind == "processor":
                yield f"workload.{nth}.processor.{role}_config[{key}]"
            elif kind.endswith(role):
                yield f"workload.{nth}.{kind}." + FIELDS.get(key, f"config[{key}]")


def value_of(about: str, draw: random.Random) -> str | None:
    """A permitted value. Each order of magnitude is equally likely."""
    permitted = about.rsplit(" (", 1)[-1].rstrip(")")
    if re.match("a whole number|milliseconds|minutes|hours", permitted):
        bounds = re.search(r"(-?\d+)(?: to (\d+))?", permitted)
        assert bounds, about
        low, high = max(1, int(bounds[1])), min(LARGEST_VALUE, int(bounds[2] or LARGEST_VALUE))
        return str(round(math.exp(draw.uniform(math.log(low), math.log(high)))))
    choices = [it for it in permitted.split(" or ") if re.fullmatch(r"[\w.]+", it)]
    return draw.choice(choices) if len(choices) > 1 else None


def draw_case(draw: random.Random, keys: Any, work: Path, steps: int, draws: Counter[str]) -> tuple[Path, str, Result]:
    """A passing scenario, a change that breaks it, and that run."""
    sources = sorted(it for it in ROOT.glob("scenarios/*/*.scenario.json") if it.parent.name not in INTERNAL)
    while True:
        file, key = with_requirements(draw.choice(sources), work, steps), draw.choice(keys)
        value = value_of(key["about"], draw)
        if not (file and value and (places := list(paths(json.loads(file.read_text()), key["of"], key["key"])))):
            continue
        change = f"{draw.choice(places)}={value}"
        broken = run(file, 1, change)
        if broken.code == 2:
            draws["rejected"] += 1
        elif broken.code < 0 or broken.document.get("steps", 0) > 3 * steps:
            draws["too large"] += 1
        elif not broken.violated() & REQUIREMENTS:
            draws["no requirement broken"] += 1
        elif not always_passes(file):
            draws["broken by chance, too"] += 1
        else:
            return file, change, broken


def option(path: list[str], value: object) -> str:
    return "".join(f"[{it}]" if "." in it else f".{it}" for it in path)[1:] + f"={json.dumps(value)}"


def judge(original: Path, case: Path, answer: Result, draw: random.Random) -> tuple[bool, str]:
    """Whether the recommended cure holds, and the cure or the reason."""
    cure = answer.document.get("recommended")
    if not cure:
        return False, f"no cure, exit code {answer.code}"
    changes = [option(it["path"], it["value"]) for it in cure["set"]]
    for seed in [1, *(draw.getrandbits(32) for _ in range(5))]:
        if run(case, seed, *changes).code != 0 and run(original, seed).code == 0:
            return False, f"{' '.join(changes)} fails with seed {seed}"
    return True, " ".join(changes)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, required=True)
    parser.add_argument("--cases", type=int, default=100)
    parser.add_argument("--steps", type=int, default=30_000, help="leave out scenarios with more steps")
    parser.add_argument("--out", type=Path, default=ROOT / "target/remedy", help="gets the file of each case")
    parser.add_argument("remedy", nargs="*", help="options for trial remedy, after --")
    options = parser.parse_args()
    options.out.mkdir(parents=True, exist_ok=True)
    keys = [it for it in trial("list", "config", limit=RUN_SECONDS).document if "no effect" not in it["about"]]
    draws: Counter[str] = Counter()
    cured, seconds = 0, []
    for nth in range(options.cases):
        draw = random.Random(f"{options.seed}/{nth}")
        original, change, broken = draw_case(draw, keys, options.out, options.steps, draws)
        case = options.out / f"case-{nth}.scenario.json"
        case.write_text(json.dumps(broken.scenario, indent=1))
        answer = trial("remedy", case, "--jobs=1", *options.remedy, limit=REMEDY_SECONDS)
        holds, words = judge(original, case, answer, draw)
        cured += holds
        seconds.append(answer.seconds)
        verdict = "cured" if holds else "MISSED"
        print(f"{nth:3} {verdict:6} {answer.seconds:5.1f} s  {broken.scenario['name']} {change}: {words}", flush=True)
    median = statistics.median(seconds)
    print(f"{cured} of {options.cases} cured, median {median:.1f} CPU s. Other draws: {dict(draws)}")
    return 0 if cured >= 0.9 * options.cases and median <= 60 else 1


if __name__ == "__main__":
    sys.exit(main())
