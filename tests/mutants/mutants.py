"""Draws mutants of the model, builds one program with all of them, and searches for each. `run` calls it."""

import argparse
import hashlib
import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
from collections import Counter, defaultdict
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict
from pathlib import Path
from typing import Any

from search import CHANGES, FOREIGN, FOUND, SAME, UNREACHED, Outcome, campaign, outcome
from sites import KINDS, Site, sites_of, with_switches

ROOT = Path(__file__).resolve().parents[2]
WORK = ROOT / "target/mutants"
PROGRAM = WORK / "target/release/trial"
# `switch.rs` has so many switches.
MOST = 1 << 16


def drawn(seed: str, count: int) -> list[Site]:
    """A mutant's rank depends on its own code only, so a seed keeps most of its sample while the model changes."""
    model = ROOT / "model/src"
    found = [
        it for file in sorted(model.rglob("*.rs")) for it in sites_of(str(file.relative_to(model)), file.read_bytes())
    ]
    twins: Counter[str] = Counter()

    def rank(site: Site) -> bytes:
        name = f"{seed} {site.file} {site.function} {site.kind} {site.text}"
        twins[name] += 1
        return hashlib.sha256(f"{name} {twins[name]}".encode()).digest()

    print(f"the model has {len(found):,} mutants", file=sys.stderr)
    return sorted(found, key=rank)[:count]


def build(mutants: list[Site]) -> None:
    """Copies the checkout, and leaves the files alone that have not changed: Cargo builds only the others."""
    by_file: dict[str, dict[int, Site]] = defaultdict(dict)
    for number, site in enumerate(mutants):
        by_file[f"model/src/{site.file}"][number] = site
    listed = subprocess.check_output(["git", "ls-files", "-z", "-co", "--exclude-standard"], cwd=ROOT, text=True)
    names = listed.split("\0")
    files = {name: (ROOT / name).read_bytes() for name in names if (ROOT / name).is_file()}
    files |= {name: with_switches(files[name], own) for name, own in by_file.items()}
    files["model/src/lib.rs"] += b"\nmod switch;\n"
    files["model/src/switch.rs"] = Path(__file__).with_name("switch.rs").read_bytes()
    tree = WORK / "tree"
    for old in tree.rglob("*"):
        if old.is_file() and str(old.relative_to(tree)) not in files:
            old.unlink()
    for name, content in files.items():
        if not (tree / name).is_file() or (tree / name).read_bytes() != content:
            (tree / name).parent.mkdir(parents=True, exist_ok=True)
            (tree / name).write_bytes(content)
    for name in names:
        if (ROOT / name).is_symlink() and not (tree / name).exists():
            (tree / name).symlink_to((ROOT / name).readlink())
    command = ["cargo", "build", "--release", "--locked", "-p", "trial", "--target-dir", str(WORK / "target")]
    done = subprocess.run([*command, "--message-format", "short"], cwd=tree, stderr=subprocess.PIPE, text=True)
    if done.returncode:
        errors = [line for line in done.stderr.splitlines() if "error" in line.lower()]
        sys.exit("the copy with the switches does not compile:\n" + "\n".join(errors))


def search(mutants: list[Site], chosen: list[int], options: argparse.Namespace) -> list[dict[str, Any]]:
    with tempfile.TemporaryDirectory(prefix="trial-mutants-") as place:
        # Another build may replace the program meanwhile.
        program, reached_file = Path(shutil.copy(PROGRAM, place)), Path(place, "reached")
        words = ["--base", options.base, "--strategy", options.strategy]
        clean = campaign(program, words, options.budget, {"TRIAL_REACHED": str(reached_file)})
        if clean.failure:
            sys.exit(f"run {len(clean.traces)} fails without a mutant: {clean.failure}. Mend that first")
        reached = set(map(int, reached_file.read_text().split()))
        print(f"without a mutant: {len(clean.traces):,} runs in {options.budget:g} s", file=sys.stderr)

        def one(number: int) -> dict[str, Any]:
            site, result = mutants[number], Outcome(UNREACHED)
            if number in reached:
                mutated = campaign(program, words, options.budget, {"TRIAL_MUTANT": str(number)})
                result = outcome(mutated, clean, options.budget)
            place = f"{site.file}:{site.line}"
            row = {"number": number, "folder": site.folder, "at": place, "kind": site.kind, "text": site.text}
            row |= asdict(result)
            print(line_of(row), file=sys.stderr, flush=True)
            return row

        rows = []
        with ThreadPoolExecutor(options.jobs) as pool:
            for row in pool.map(one, chosen):
                rows.append(row)
                # An interrupted measurement keeps what it has.
                if options.save:
                    options.save.write_text("".join(json.dumps(it) + "\n" for it in rows))
        return rows


def line_of(row: dict[str, Any]) -> str:
    how = {
        FOUND: f"{row['seconds']:.1f} s, {row['failure']}",
        FOREIGN: row["failure"],
        CHANGES: f"{row['changed']} of {row['compared']}",
    }
    detail = f" ({how[row['sort']]})" if row["sort"] in how else ""
    return f"{row['number']:>4}  {row['sort']}{detail}  {row['at']}  {KINDS[row['kind']]}: {row['text']}"


def percent(part: int, whole: int) -> str:
    return f"{round(100 * part / whole)} %" if whole else ""


def table(rows: list[dict[str, Any]]) -> str:
    """By folder of the model. Folders with fewer than five mutants share a row.

    Whoever has read a survivor may give its saved outcome the key `harmless`, with the reason.
    """
    sizes = Counter(row["folder"] for row in rows)
    groups: dict[str, list[dict[str, Any]]] = defaultdict(list)
    for row in sorted(rows, key=lambda it: (sizes[it["folder"]] < 5, it["folder"])):
        groups[f"`{row['folder']}`" if sizes[row["folder"]] >= 5 else "the others"].append(row)
    sorts = [FOUND, CHANGES, SAME, UNREACHED] + [FOREIGN] * any(row["sort"] == FOREIGN for row in rows)
    figures = ["found of those that change runs", "harmless", "found of the harmful", "median time"]
    lines = [["folder", "mutants", *sorts, *figures], ["---"] + ["--:"] * (1 + len(sorts) + len(figures))]
    for name, own in (groups | {"all": rows}).items():
        counts = Counter(row["sort"] for row in own)
        times = [row["seconds"] for row in own if row["sort"] == FOUND]
        changing = counts[FOUND] + counts[CHANGES] + counts[FOREIGN]
        harmless = sum("harmless" in row for row in own)
        harmful = len(own) - counts[UNREACHED] - harmless
        shares = [percent(counts[FOUND], changing), str(harmless), percent(counts[FOUND], harmful)]
        median = f"{statistics.median(times):.1f} s" if times else ""
        lines.append([name, str(len(own)), *(str(counts[it]) for it in sorts), *shares, median])
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)


def main() -> None:
    parser = argparse.ArgumentParser(
        prog="tests/mutants/run", description="Measures the search with mutants of the model."
    )
    parser.add_argument("--seed", default="1", help="draws the sample")
    parser.add_argument("--count", type=int, default=300, help="mutants in the sample")
    parser.add_argument("--only", type=int, nargs="+", metavar="N", help="searches only for these of the sample")
    parser.add_argument("--budget", type=float, default=30, help="processor seconds for each")
    parser.add_argument("--base", default="1", help="of the campaigns")
    parser.add_argument("--strategy", default="portfolio", help="of the campaigns")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), help="searches at the same time")
    parser.add_argument("--save", type=Path, metavar="FILE", help="keeps the outcomes, one a line")
    parser.add_argument("--table", type=Path, metavar="FILE", help="prints the table of saved outcomes, and ends")
    parser.add_argument("--build", action="store_true", help="only builds the program")
    options = parser.parse_args()
    if options.table:
        return print(table([json.loads(line) for line in options.table.read_text().splitlines()]))
    if not 0 < options.count <= MOST or options.budget <= 0 or options.jobs < 1:
        parser.error(f"--count takes 1 to {MOST}; --budget and --jobs must be above 0")
    mutants = drawn(options.seed, options.count)
    if any(not 0 <= number < len(mutants) for number in options.only or ()):
        parser.error(f"--only takes 0 to {len(mutants) - 1}")
    build(mutants)
    if options.build:
        return print(f"TRIAL_MUTANT=N {os.path.relpath(PROGRAM)} runs with mutant N")
    rows = search(mutants, options.only or list(range(len(mutants))), options)
    return print(table(rows))


if __name__ == "__main__":
    main()
