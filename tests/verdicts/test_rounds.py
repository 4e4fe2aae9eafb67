"""Do runs with several rounds of faults find more, give the same results without forks, and raise no false alarm?"""

import json
import os
import re
import subprocess
from pathlib import Path

from test_branches import NEMESIS, campaign, run, write

READS = "exec kcat -CquE -b kafka:9092 -t orders"
KILLS = {**NEMESIS, "every": "400ms", "weights": {"client_restart": 1}, "rounds": 5}


def test_the_branches_of_a_limb_are_their_plain_replays(tmp_path: Path) -> None:
    write(tmp_path, nemesis={**NEMESIS, "rounds": 5})
    ended = run(tmp_path, "fuzz --base=1 --seeds=12 --jobs=1 --format=jsonl")
    tags = re.findall(r"branch 0x(\w{5})\w+ \w+ same", ended.stderr)
    assert tags[-4:] == ["b7a9c", "b7aa1", "b7aa2", "b7aa4"]
    lines = map(json.loads, ended.stdout.splitlines())
    runs = {(it["seed"], it["trace"], it["failure"]) for it in lines if "trace" in it}
    # This shard has only the last run of the limb.
    assert campaign(tmp_path, "--seeds=12 --shard=12/12", "on") < runs


def test_a_later_round_finds_what_one_round_cannot(tmp_path: Path) -> None:
    is_early = "[ -e began ] || date +%s >began; [ $(($(date +%s) - $(cat began))) -lt 9 ]"
    script = f"{is_early} || {{ echo FAIL a late restart; exit 1; }}; {READS}"
    write(tmp_path, script, nemesis=KILLS)
    found = run(tmp_path, "fuzz --base=1 --seeds=12 --jobs=1 --shrink-time=0s", "on")
    seed = re.search(r"FAIL .* seed (0x\w+)", found.stdout)
    assert seed and seed[1].startswith("0xb7aa"), found.stdout
    again = [os.environ["TRIAL"], "run", "it.scenario.json", f"--seed={seed[1]}"]
    assert "a late restart" in subprocess.run(again, cwd=tmp_path, capture_output=True, text=True, check=False).stdout
    write(tmp_path, script, nemesis={**KILLS, "rounds": 1})
    assert run(tmp_path, "fuzz --base=1 --seeds=12 --jobs=1", "on").returncode == 0


def test_a_run_does_not_fail_only_because_it_is_long(tmp_path: Path) -> None:
    counts = "[ $(kcat -Ceq -b kafka:9092 -t orders -f 'x\\n' | wc -l) -lt 55 ] || { echo FAIL too many; exit 1; }"
    write(tmp_path, READS, nemesis=KILLS, verify={"run": ["sh", "-c", counts], "quiet": "1s"})
    ended = run(tmp_path, "fuzz --base=1 --seeds=12 --jobs=1", "on")
    assert ended.returncode == 0, ended.stdout
    assert ended.stdout.count("it fails without faults if its chaos phase lasts") == 1
    assert "no failures in 12 runs" in ended.stdout


def test_the_length_of_a_run_hides_no_other_failure_of_the_same_check(tmp_path: Path) -> None:
    is_early = "[ -e began ] || date +%s >began; [ $(($(date +%s) - $(cat began))) -lt 9 ]"
    expires = '(sleep 17; echo "FAIL the licence has expired") &'
    write(tmp_path, f"{is_early} || echo FAIL a late restart; {expires} {READS}", nemesis=KILLS)
    ended = run(tmp_path, "fuzz --base=1 --seeds=12 --shard=12/12 --shrink-time=0s", "on")
    assert (ended.returncode, "a late restart" in ended.stdout) == (1, True), ended.stdout


def test_the_monotonic_clock_goes_on_across_a_restart_in_a_branch(tmp_path: Path) -> None:
    (tmp_path / "app.py").write_text(
        "import os, time\n"
        "if os.path.exists('began') and not 0 < time.monotonic() - float(open('began').read()) < 30:\n"
        "    print('FAIL the clock has jumped', flush=True)\n"
        "open('began', 'w').write(str(time.monotonic()))\n"
        "os.execvp('kcat', ['kcat', '-CquE', '-b', 'kafka:9092', '-t', 'orders'])\n"
    )
    write(tmp_path, "exec python -S app.py", nemesis=KILLS)
    ended = run(tmp_path, "fuzz --base=1 --seeds=2 --jobs=1 --shrink-time=0s", "on")
    assert (ended.returncode, "the clock has jumped" in ended.stdout) == (0, False), ended.stdout
