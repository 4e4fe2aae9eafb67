"""Do campaigns, `shrink` and `explain` give the same results with branches as without?"""

import json
import os
import re
import subprocess
from pathlib import Path
from typing import Any

# It fails if it finds less in its file than it wrote before its first start was over.
KEEPER = """
if [ -e started ]; then [ "$(cat data)" = new ] || { echo 'error: data is lost' >&2; exit 1; }
else echo old >data; touch started; sync; echo new | dd of=data conv=notrunc status=none; fi
exec kcat -CquE -b kafka:9092 -t orders -o beginning
"""
NEMESIS = {"between": ["2s", "5s"], "every": "700ms", "lasts": "300ms", "weights": {"client_restart": 2, "reset": 1}}


def write(folder: Path, script: str = KEEPER, is_stack: bool = True, **more: Any) -> None:
    scenario = {
        "version": 1,
        "name": "it",
        "topology": {"controllers": 1, "brokers": 1, "topics": [{"name": "orders"}]},
        "workload": [
            {"producer": {"name": "feed", "topic": "orders", "rate": "5/s"}},
            {"program": {"name": "app", "run": ["sh", "-c", script], **({"restart": "no"} if is_stack else {})}},
        ],
        "verify": {"run": ["true"], "quiet": "1s"},
        "phases": {"chaos": "6s", "settle": "5s"},
        **more,
    }
    (folder / "it.scenario.json").write_text(json.dumps(scenario))


def run(folder: Path, words: str, mode: str = "check") -> subprocess.CompletedProcess[str]:
    (folder / "tmp").mkdir(exist_ok=True)
    environment = {**os.environ, "TRIAL_BRANCHES": mode, "TMPDIR": str(folder / "tmp")}
    typed = [os.environ["TRIAL"], *words.split(), "it.scenario.json", "--no-ci"]
    ended = subprocess.run(typed, cwd=folder, env=environment, capture_output=True, text=True, check=False)
    assert ended.returncode in (0, 1), ended.stdout + ended.stderr
    assert "differ" not in ended.stderr
    assert not list((folder / "tmp").iterdir())
    return ended


def campaign(folder: Path, words: str, mode: str) -> set[tuple[str, str, str | None]]:
    lines = run(folder, f"fuzz --base=1 --shrink-time=0s --format=jsonl {words}", mode).stdout.splitlines()
    return {(it["seed"], it["trace"], it["failure"]) for it in map(json.loads, lines) if "trace" in it}


def starts(folder: Path) -> Any:
    return json.loads((folder / "target/trial/fuzz/latest/summary.json").read_text())["starts"]


def fault(name: str, when: dict[str, Any], kind: str, **more: Any) -> dict[str, Any]:
    return {"id": name, "when": when, "do": {kind: {"node": "app", **more}}, "for": "200ms"}


def test_forks_jobs_and_shards_change_no_run(tmp_path: Path) -> None:
    write(tmp_path, nemesis=NEMESIS)
    forked = campaign(tmp_path, "--seeds=4 --jobs=2", "on")
    assert starts(tmp_path) == {"branches": 4, "fresh": {}}
    assert len({trace for _, trace, _ in forked}) == 4
    one, other = (campaign(tmp_path, f"--seeds=4 --jobs=1 --shard={nth}/2", "off") for nth in (1, 2))
    assert starts(tmp_path) == {"branches": 0, "fresh": {"TRIAL_BRANCHES is off": 2}}
    assert one | other == forked


def test_the_run_without_faults_is_a_branch_of_the_first_family(tmp_path: Path) -> None:
    write(tmp_path, nemesis=NEMESIS, faults=[fault("a", {"at": "4s"}, "pause")])
    calm, first = re.findall(r"branch (\w+) (\w+) same", run(tmp_path, "fuzz --base=1 --seeds=1").stderr)
    assert calm[0] == first[0]
    assert calm[1] != first[1]


def test_with_explore_the_run_without_faults_shares_the_start_of_the_search(tmp_path: Path) -> None:
    # So it has the links that `explore` draws.
    write(tmp_path, "exec kcat -CquE -b kafka:9092 -t orders", nemesis={"explore": True, "between": ["2s", "3s"]})
    calm = re.findall(r"branch (\w+) (\w+) same", run(tmp_path, "fuzz --base=1 --seeds=1").stderr)[0]
    write(tmp_path, "exec kcat -CquE -b kafka:9092 -t orders")
    assert calm[1][:8] not in run(tmp_path, f"run --seed={calm[0]}").stdout


def test_a_power_loss_in_a_branch_loses_what_the_trunk_wrote(tmp_path: Path) -> None:
    power = fault("power", {"at": "3s"}, "crash", lose_unsynced=True)
    write(tmp_path, nemesis={**NEMESIS, "weights": {"reset": 1}}, faults=[power])
    text = run(tmp_path, "fuzz --base=1 --seeds=4 --jobs=1 --shrink-time=0s").stdout
    assert "data is lost" in text
    assert starts(tmp_path) == {"branches": 4, "fresh": {}}
    assert "branched" not in text


def test_the_summary_says_why_no_run_branched(tmp_path: Path) -> None:
    write(tmp_path, is_stack=False, nemesis={**NEMESIS, "between": ["0s", "1s"], "weights": {"reset": 1}})
    assert "2 did not: a fault may begin during the start" in run(tmp_path, "fuzz --base=1 --seeds=2").stdout


def test_variants_keep_the_counts_of_their_triggers(tmp_path: Path) -> None:
    script = "[ ! -e started ] || exit 1; touch started; exec kcat -CquE -b kafka:9092 -t orders"
    faults = [fault("a", {"at": "2s"}, "pause"), fault("b", {"event": {"kind": "produce.ack", "nth": 18}}, "crash")]
    write(tmp_path, script, is_stack=False, faults=faults, seed="0x1")
    shrunk = run(tmp_path, "shrink --time=0s --runs=10 --jobs=1 -o small.json")
    assert [it["id"] for it in json.loads((tmp_path / "small.json").read_text())["faults"]] == ["b"]
    explained = run(tmp_path, "explain --time=0s --runs=7 --forks=1")
    # `shrink` needs only its first guess, and that run without faults.
    for it, least in ((shrunk, 2), (explained, 3)):
        assert len(set(re.findall(r"branch 0x1 (\w+) same", it.stderr))) >= least, it.stderr


def test_a_sweep_shares_starts_in_each_worker(tmp_path: Path) -> None:
    write(tmp_path, faults=[fault("a", {"at": "4s"}, "pause")])
    results = []
    for mode, jobs in (("check", 2), ("off", 1)):
        ended = run(tmp_path, f"sweep --seeds=7 --jobs={jobs} --format=json", mode)
        assert len(re.findall(r"branch \w+ \w+ same", ended.stderr)) == (3 if mode == "check" else 0)
        results.append(json.loads(ended.stdout)["runs"])
    assert results[0] == results[1]
    assert len(results[0]) == 7
