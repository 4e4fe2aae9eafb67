#!/usr/bin/env python3
"""Does the default search find three races between threads, and does each shrink to one stall?

Fails if a race takes more than 60 CPU seconds, keeps more than one stall or shows no line of the program, or if a fixed
version fails. TRIAL names the program. Each language needs its tools.
"""

import argparse
import json
import os
import shutil
import subprocess
import sys
from contextlib import closing
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "bugs"))
from processes import ProcessTree

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
EXAMPLES = ROOT / "examples/programs"
TRIAL = os.environ.get("TRIAL", str(ROOT / "target/debug/trial-under-test"))
RACES = ["order", "twice", "lost"]
CPU_SECONDS = 60
# The search goes on beyond that, to show by how much it misses.
BUDGET = 240
# For each language: the files that name its client library, its build, and its command.
LANGUAGES = {
    "python": (["requirements.txt"], "python3 -m pip install -q --target . -r requirements.txt", "python3 pool.py"),
    "java": (
        ["pom.xml"],
        "mvn -q -B dependency:copy-dependencies -DoutputDirectory=jars && javac -cp 'jars/*' Pool.java"
        " && jar cf jars/pool.jar Pool.class",
        "java -XX:TieredStopAtLevel=1 -cp 'jars/*' Pool",
    ),
    "go": (["go.mod", "go.sum"], "go build -o pool pool.go", "./pool"),
}


def trial(folder: Path, *words: str | Path) -> subprocess.CompletedProcess[str]:
    ended = subprocess.run([TRIAL, *words, "--no-ci"], cwd=folder, capture_output=True, text=True, check=False)
    if ended.returncode not in (0, 1):
        sys.exit(ended.stdout + ended.stderr)
    return ended


def build(language: str) -> Path:
    files, command, _ = LANGUAGES[language]
    folder = ROOT / "target/races" / language
    shutil.rmtree(folder, ignore_errors=True)
    shutil.copytree(HERE / language, folder)
    for file in [HERE / "verify.sh", *(EXAMPLES / language / it for it in files)]:
        shutil.copy(file, folder)
    subprocess.run(command, shell=True, cwd=folder, check=True)
    return folder


def campaign(folder: Path, name: str, command: str, races: list[str], seed: str) -> list[str]:
    """Writes the default scenario, and returns the arguments that search it."""
    trial(folder, "new", name, "--program", command, "--input=orders", f"--verify=sh verify.sh {' '.join(races)}")
    limits = ["--shrink-time=0s", "--run-timeout=10m"]
    return ["fuzz", f"{name}.scenario.json", f"--out=target/{name}", f"--seed={seed}", *limits]


def find(folder: Path, command: str, race: str, seed: str) -> tuple[bool, str]:
    """As in tests/bugs, the CPU time is that of all processes until the campaign reports the failing run."""
    words = [TRIAL, *campaign(folder, race, command, [race], seed), "--jobs=1", "--format=jsonl", "--no-ci"]
    with closing(ProcessTree(words, folder, dict(os.environ), folder.with_suffix(".log"))) as search:
        runs = map(json.loads, search.lines(BUDGET))
        found = next((it for it in runs if it["failure"] and f"race: {race}" in it["headline"]), None)
        took = search.cpu_seconds
    if not found:
        return False, f"not found in {took:.0f} CPU s"
    limits = ["--runs=50", "--time=30m"]
    trial(folder, "shrink", f"{race}.scenario.json", f"--seed={found['seed']}", *limits, "-o", f"{race}.repro.json")
    trial(folder, "run", f"{race}.repro.json", "--out=target/shrunk")
    stalls = json.loads((folder / "target/shrunk/latest/result.json").read_text())["programs"].get("stalls", [])
    text = f"found in {took:.0f} CPU s, stalls after shrinking: {len(stalls)}"
    own = [line.strip() for it in stalls for line in it.get("stack", []) if line.lstrip().startswith(">")]
    # Two tasks also change their order if the first worker stalls before the program's own code.
    is_shown = not stalls or (len(stalls) == 1 and bool(stalls[0].get("stack") if race == "order" else own))
    return is_shown and took <= CPU_SECONDS, " ".join([text, *own])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--languages", nargs="+", choices=list(LANGUAGES), default=list(LANGUAGES))
    parser.add_argument("--races", nargs="*", choices=RACES, default=RACES)
    parser.add_argument("--fixed", type=int, default=20, metavar="N", help="runs of each fixed version")
    parser.add_argument("--seed", default="1")
    options = parser.parse_args()
    results = []

    def show(name: str, holds: bool, text: str) -> None:
        results.append(holds)
        print(f"{'ok' if holds else 'FAIL':4} {name:13} {text}", flush=True)

    for language in options.languages:
        folder, command = build(language), LANGUAGES[language][2]
        for race in options.races:
            show(f"{language} {race}", *find(folder, command, race, options.seed))
        if options.fixed:
            words = campaign(folder, "fixed", f"{command} fixed", RACES, options.seed)
            ended = trial(folder, *words, f"--seeds={options.fixed}")
            passes = ended.returncode == 0
            show(f"{language} fixed", passes, f"{options.fixed} runs pass" if passes else ended.stdout)
    return int(not all(results))


if __name__ == "__main__":
    sys.exit(main())
