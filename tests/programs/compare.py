#!/usr/bin/env python3
"""Runs per CPU second and peak memory of campaigns, against another build of Trial with the same faults.

TRIAL runs each campaign. The other build then gets the faults of each run, at the times at which they began.
`examples/programs/test` builds the examples. Caches are filled first, and that time is shown apart.
"""

import argparse
import contextlib
import json
import os
import resource
import subprocess
import tempfile
from dataclasses import dataclass
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
CASES = ["python", "java", "outbox", "kafka"]
# Class archives are made for the seeds of a family.
FAMILY_SEED = "0xb7a9c01e00000001"
ON_KAFKA = {
    "version": 1,
    "name": "short",
    "topology": {"controllers": 1, "brokers": 2, "topics": [{"name": "orders", "assignment": [[1, 2]]}]},
    "workload": [
        {"producer": {"name": "p", "topic": "orders", "rate": "20/s"}},
        {"consumer": {"name": "c", "topic": "orders"}},
    ],
    "nemesis": {
        "between": ["12s", "20s"],
        "every": {"min": "1s", "mean": "3s", "max": "5s"},
        "lasts": {"min": "500ms", "mean": "2s", "max": "4s"},
        "keep": {"brokers": "nothing"},
        "weights": {"crash": 1, "network_partition": 2, "pause": 1, "reset": 1},
    },
    "phases": {"chaos": "20s"},
}


@dataclass
class Cost:
    cpu: float
    mebibytes: int
    output: str


def memory_of(pid: int) -> int:
    """The KiB of a process and its descendants. A page that they share counts once."""
    parents = {}
    for name in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError, IndexError):
            parents[int(name)] = int(Path(f"/proc/{name}/stat").read_bytes().rsplit(b")", 1)[1].split()[1])
    total, family = 0, [pid]
    while family:
        pid = family.pop()
        family += [child for child, parent in parents.items() if parent == pid]
        with contextlib.suppress(OSError, IndexError):
            total += int(Path(f"/proc/{pid}/smaps_rollup").read_text().split("\nPss:")[1].split()[0])
    return total


def measure(*words: str | Path) -> Cost:
    before, peak = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]), 0
    with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        while process.returncode is None:
            peak = max(peak, memory_of(process.pid))
            with contextlib.suppress(subprocess.TimeoutExpired):
                output, errors = process.communicate(timeout=0.4)
    # A failure would add replays to the cost. 3 is an inconclusive run.
    if process.returncode not in (0, 3):
        raise SystemExit(f"exit code {process.returncode}: {' '.join(map(str, words))}\n{output}{errors}")
    return Cost(sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before, peak // 1024, output)


def saved(out: Path, name: str) -> Any:
    return json.loads((out / "latest" / name).read_text())


def timed_faults(run: list[str | Path], out: Path, seed: str) -> list[Any]:
    """The faults of a seed. Those that wait for an event need the whole run."""
    measure(*run, "--seed", seed, "--until=1ms")
    faults: list[Any] = saved(out, "scenario.json")["faults"]
    if all("at" in fault["when"] for fault in faults):
        return faults
    measure(*run, "--seed", seed)
    began = {fault["id"]: fault["at"] for fault in saved(out, "result.json")["faults"]}
    return [{**it, "when": {"at": f"{began[it['id']] // 1000}us"}} for it in faults if began.get(it["id"])]


def compare(case: str, arguments: argparse.Namespace, work: Path) -> str:
    if case == "kafka":
        scenario: dict[str, Any] = ON_KAFKA
    else:
        folder = arguments.examples.resolve() / case
        scenario = {**json.loads((folder / "mended.scenario.json").read_text()), "folder": str(folder)}
    file, out, written = work / "it.scenario.json", work / "out", work / "written"
    file.write_text(json.dumps(scenario))
    common = [f"--out={out}", "--no-progress", "--no-ci", *(["--on=kafka"] if case == "kafka" else [])]
    fuzz = ["fuzz", *common, "--base=1", "--jobs=1", "--run-timeout=30m", "--no-regressions", "--shrink-time=0s"]
    trial = os.environ.get("TRIAL", str(ROOT / "target/debug/trial-under-test"))
    # The archives of Kafka's classes need not fit both builds.
    other = ["env", f"TRIAL_KAFKA_CACHE={ROOT / 'target/programs/other-kafka'}", arguments.other]
    run: list[str | Path] = [trial, "run", file, *common]

    once = measure(*run, "--seed", FAMILY_SEED, "--until=1ms")
    measure(*other, *run[1:], "--until=1ms")
    new = measure(trial, *fuzz, file, f"--seeds={arguments.runs}", "--format=jsonl")
    seeds = [line["seed"] for line in map(json.loads, new.output.splitlines()) if "index" in line]
    written.mkdir()
    for nth, seed in enumerate(seeds):
        one = {**scenario, "name": f"run-{nth}", "faults": timed_faults(run, out, seed)}
        del one["nemesis"]
        (written / f"run-{nth}.scenario.json").write_text(json.dumps(one))
    old = measure(*other, *fuzz, written, "--seeds=1")
    plain = measure(*run, "--seed", seeds[0])
    return (
        f"{case}: {old.cpu / new.cpu:.2f} times the runs per CPU second; {len(seeds)} runs take {new.cpu:.1f} CPU s, "
        f"and {old.cpu:.1f} with the other build; caches took {once.cpu:.1f}\n"
        f"  peak memory {new.mebibytes} MiB; a plain run has {plain.mebibytes}, the other campaign {old.mebibytes}"
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("other", help="the other build of Trial")
    parser.add_argument("--cases", nargs="+", choices=CASES, default=CASES)
    parser.add_argument("--runs", type=int, default=32, help="for each case")
    parser.add_argument("--examples", type=Path, default=ROOT / "examples/programs", help="where they are built")
    arguments = parser.parse_args()
    os.environ["PATH"] = f"{ROOT}/target/programs/venv/bin:{os.environ['PATH']}"
    os.environ["TRIAL_WRITE_FAULTS"] = "1"
    for case in arguments.cases:
        with tempfile.TemporaryDirectory() as work:
            print(compare(case, arguments, Path(work)), flush=True)


if __name__ == "__main__":
    main()
