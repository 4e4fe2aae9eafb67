"""A program gets the verdict that it deserves on Linux, and the real machine does not change its run."""

import contextlib
import fcntl
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
PASS, FAIL, USAGE, NOT_DETERMINISTIC, INTERRUPTED = 0, 1, 2, 4, 130
IS_LONG = "TRIAL_LONG" in os.environ
FUZZ = "fuzz it --base=1 --stop-after=1 --shrink-time=0s"


def shell(line: str, name: str = "app", **keys: object) -> object:
    return {"program": {"name": name, "run": ["sh", "-ec", line], **keys}}


def python(*words: str, **keys: object) -> object:
    return {"program": {"name": "app", "run": ["python", "-S", *words], **keys}}


def write_scenario(folder: Path, *workload: object, **keys: object) -> None:
    cluster = {"topology": {"controllers": 1, "brokers": 1}, "phases": {"chaos": "10s", "settle": "10s"}}
    scenario = {"version": 1, "name": "it", "workload": workload, **cluster, **keys}
    (folder / "it.scenario.json").write_text(json.dumps(scenario))


def expect(code: int, folder: Path, words: str = "run it --seed=1", before: str = "true") -> str:
    """Runs Trial after the shell command `before`, and returns its output on one line."""
    command = ["sh", "-c", f'{before} && exec "$TRIAL" {words} --no-ci 2>&1']
    ended = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    assert ended.returncode == code, ended.stdout + ended.stderr
    return " ".join(ended.stdout.split())


def digest(output: str) -> str:
    return str(re.findall(r"\btrace ([0-9a-f]{8})", output)[0])


def test_a_pool_whose_workers_deduplicate_alone_fails_within_5_seeds(folder: Path) -> None:
    write_scenario(folder, python("on_linux.py", "pool", "fixed"))
    expect(PASS, folder, f"{FUZZ} --seeds=5")
    write_scenario(folder, python("on_linux.py", "pool", "buggy"))
    assert "charged twice" in expect(FAIL, folder, f"{FUZZ} --seeds=5")


def test_a_checkpoint_that_is_overwritten_in_place_fails_within_40_seeds(folder: Path) -> None:
    """There is no power loss: a plain kill must fall between two system calls."""
    nemesis = {
        "between": ["1s", "9s"],
        "every": {"min": "200ms", "mean": "400ms", "max": "1s"},
        "lasts": {"min": "100ms", "mean": "200ms", "max": "300ms"},
        "weights": {"client_restart": 1},
    }
    write_scenario(folder, python("on_linux.py", "checkpoint", "fixed"), nemesis=nemesis)
    expect(PASS, folder, f"{FUZZ} --seeds={40 if IS_LONG else 10}")
    write_scenario(folder, python("on_linux.py", "checkpoint", "buggy"), nemesis=nemesis)
    assert "the checkpoint is empty" in expect(FAIL, folder, f"{FUZZ} --seeds=40")


@pytest.mark.parametrize(("version", "code", "lines"), [("fixed", PASS, 30), ("buggy", FAIL, 20)])
def test_a_tailer_ships_each_line_once(folder: Path, version: str, code: int, lines: int) -> None:
    """The log grows during the first restart, and is rotated during the second."""
    logger = shell("seq 10 19 >log; sleep 3; seq 20 29 >>log; sleep 4; mv log log.1; seq 30 39 >log", "logger")
    restart = {"do": {"shutdown": {"node": "app"}}, "for": "1500ms"}
    faults = [{"id": f"restart-{at}", "when": {"at": f"{at}ms"}, **restart} for at in (2500, 6500)]
    verify = {"run": ["sh", "-c", "echo shipped $(wc -l <shipped) lines; seq 10 39 | cmp - shipped"]}
    write_scenario(folder, python("on_linux.py", "tailer", version), logger, faults=faults, verify=verify)
    assert f"shipped {lines} lines" in expect(code, folder, "run it --seed=1 --only=program.print")


@pytest.mark.skipif(not IS_LONG, reason="installs two environments; set TRIAL_LONG")
@pytest.mark.parametrize("venv", [".venv", "../environment"])
def test_two_checkouts_with_their_own_virtual_environments_give_one_digest(tmp_path: Path, venv: str) -> None:
    digests = []
    for place in ("ci", "laptop/with/a/longer/path"):
        folder = shutil.copytree(ROOT / "examples/programs/python", tmp_path / place / "shop")
        prefix = (folder / venv).resolve()
        subprocess.run([sys.executable, "-m", "venv", "--without-pip", prefix], check=True)
        pip = [sys.executable, "-m", "pip", f"--python={prefix}/bin/python", "--disable-pip-version-check", "--quiet"]
        constraint = f"--constraint={ROOT}/tests/programs/requirements.txt"
        subprocess.run([*pip, "install", constraint, "confluent-kafka"], check=True)
        digests.append(digest(expect(PASS, folder, "run mended --seed=1", before=f". {venv}/bin/activate")))
    assert digests[0] == digests[1]


@pytest.mark.parametrize("out", ["", "--out=results"])
def test_a_program_does_not_see_the_results_of_earlier_runs(folder: Path, out: str) -> None:
    write_scenario(folder, shell("find ."))
    words = f"run it --seed=1 {out}"
    first = digest(expect(PASS, folder, words))
    assert list(folder.rglob("result.json"))
    assert digest(expect(PASS, folder, words)) == first
    (folder / "notes.txt").touch()
    assert digest(expect(PASS, folder, words)) != first


def test_only_locks_of_the_run_count(folder: Path) -> None:
    lock = "exec 8<parts.py; flock --nonblock 8 || echo FAIL locked out"
    write_scenario(folder, shell(f"exec 7<parts.py; flock 7; {lock}"))
    assert "locked out" in expect(FAIL, folder)
    write_scenario(folder, shell(lock))
    unlocked = digest(expect(PASS, folder))
    with (folder / "parts.py").open() as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        assert digest(expect(PASS, folder)) == unlocked


def test_a_limit_of_1024_descriptors_gives_the_same_run(folder: Path) -> None:
    write_scenario(folder, shell("ulimit -n; seq 100 | sort >sorted; test $(wc -l <sorted) = 100"))
    assert digest(expect(PASS, folder)) == digest(expect(PASS, folder, before="ulimit -n 1024"))


@pytest.mark.parametrize(("mebibytes", "code"), [(8, PASS), (300, FAIL)])
def test_the_memory_limit_holds(folder: Path, mebibytes: int, code: int) -> None:
    write_scenario(
        folder, python("-c", f"import time; cache = b'-' * ({mebibytes} << 20); time.sleep(5)", memory="64MiB")
    )
    assert ("app uses more than 64" in expect(code, folder)) == (code == FAIL)


def descendants(pid: int) -> dict[int, float]:
    """The CPU seconds of each process below `pid`."""
    found = {}
    with contextlib.suppress(OSError):
        for children in Path(f"/proc/{pid}/task").glob("*/children"):
            for child in map(int, children.read_text().split()):
                user, system = Path(f"/proc/{child}/stat").read_text().rpartition(")")[2].split()[11:13]
                found[child] = (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")
                found |= descendants(child)
    return found


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM], ids=["SIGINT", "SIGTERM"])
def test_ctrl_c_ends_the_run_of_a_spinning_program(folder: Path, number: signal.Signals) -> None:
    """The second is counted in the program's CPU time, which a busy machine does not stretch."""
    write_scenario(folder, shell("turns=0; while :; do turns=$((turns + 1)); done"))
    command = ["env", "--default-signal=INT", os.environ["TRIAL"], "run", "it", "--no-ci"]
    with subprocess.Popen(command, cwd=folder, start_new_session=True) as trial:
        try:
            deadline = time.monotonic() + 120
            while sum((spinning := descendants(trial.pid)).values()) < 0.2:
                assert trial.poll() is None and time.monotonic() < deadline
                time.sleep(0.02)
            # A terminal signals the process group, and a supervisor the process.
            os.kill(-trial.pid if number == signal.SIGINT else trial.pid, number)
            limit = sum(descendants(trial.pid).values()) + 1
            while trial.poll() is None:
                assert sum(descendants(trial.pid).values()) < limit and time.monotonic() < deadline
                time.sleep(0.02)
        finally:
            trial.kill()
    assert trial.returncode == INTERRUPTED
    assert not [pid for pid in spinning if Path(f"/proc/{pid}/exe").exists()]


def test_a_campaign_notices_that_its_first_run_does_not_repeat(folder: Path) -> None:
    source = '#include <stdio.h>\nint main() { long it; asm("rdrand %0" : "=r"(it)); printf("%ld", it); }'
    (folder / "it.c").write_text(source)
    write_scenario(folder, shell("./a.out"))
    output = expect(NOT_DETERMINISTIC, folder, f"{FUZZ} --seeds=2", before="cc it.c")
    assert "run_differs" in output and "`rdrand`" in output


def test_a_run_of_the_first_loader_keeps_its_faults_and_says_why_its_trace_differs(folder: Path) -> None:
    """The faults are those that the first loader has drawn for this seed."""
    weights = {"slow_disk": 1, "client_restart": 1}
    nemesis = {"between": ["1s", "11s"], "every": "1s", "lasts": "500ms", "weights": weights}
    origin = {"build": {"trial": "0.1.0", "binary": "542c8960"}, "trace_hash": "blake3:00000000"}
    keys = {"nemesis": nemesis, "origin": origin, "seed": "0x1", "phases": {"chaos": "12s"}}
    write_scenario(folder, shell("while echo; do sleep 1; done"), **keys)
    assert "with the same faults: this version of Trial schedules" in expect(PASS, folder, "replay it.scenario.json")
    expect(PASS, folder)
    faults = json.loads((folder / "target/trial/latest/result.json").read_text())["faults"]
    assert [it["what"] for it in faults] == ["crash app for 500ms", "crash app for 500ms"]
    assert "identical to the recording" in expect(PASS, folder, "replay")


def test_a_program_sees_the_cpus_that_it_asks_for(folder: Path) -> None:
    write_scenario(folder, shell('test "$(nproc)" = 4', cpus=4))
    expect(PASS, folder)
    write_scenario(folder, shell("true", cpus=0))
    assert "from 1 to 64" in expect(USAGE, folder)


def test_a_campaign_ends_with_the_test_that_has_started_it(folder: Path) -> None:
    write_scenario(folder, shell("true"))
    start = f'TRIAL_ENDS_WITH_PARENT=1 "$TRIAL" {FUZZ} --seeds=300 --no-ci &'
    wait = "until find . -name summary.json | grep -q .; do sleep 0.1; done"
    assert "interrupted" in subprocess.check_output(["sh", "-c", start + wait], cwd=folder, text=True, timeout=120)


def test_a_poll_ends_after_its_timer_slack(folder: Path) -> None:
    code = "import select, time; t = time.time(); select.epoll().poll(2); assert 2.002 <= time.time() - t < 2.003"
    write_scenario(folder, python("-c", code))
    expect(PASS, folder)
