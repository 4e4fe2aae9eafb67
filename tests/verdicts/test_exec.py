"""`replay --exec`, and the choice of the node and the moment."""

import json
import socket
import subprocess
import time
from pathlib import Path

import pytest
from replays import TRIAL, crash, scenario, trial

COUNTS = "for n in 1 2 3 4 5 6; do sleep 1; echo $n >/tmp/last-tick; echo tick $n; done; sleep 1000"


@pytest.fixture(scope="module")
def run(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("exec")
    program: dict[str, object] = {"from": "1s", "until": "11500ms", "env": {"OWN": "its own"}}
    scenario(folder, ["sh", "-c", COUNTS], program, faults=crash("8s"), verify={"run": ["false"]})
    assert trial(folder, "run", "it.json").returncode == 1
    return folder


def shell(folder: Path, at: str, line: str, typed: str = "") -> subprocess.CompletedProcess[str]:
    return trial(folder, "replay", "-q", "--at", at, "--exec", "app", "--", "sh", "-c", line, typed=typed)


def test_a_command_sees_the_moment_and_has_its_streams_and_status(run: Path) -> None:
    ended = shell(run, "4500ms", 'cat /tmp/last-tick; printf "$HOSTNAME $OWN"; cat >&2; exit 42', "typed")
    assert (ended.stdout, ended.stderr, ended.returncode) == ("3\napp its own", "typed", 42)


def test_more_than_a_pipe_holds_passes_through(run: Path) -> None:
    text = "0123456789" * 100_000
    assert shell(run, "2s", "cat", text).stdout == text


def test_the_program_runs_while_the_command_waits(run: Path) -> None:
    ended = shell(run, "4900ms", "sleep 0.5; cat /tmp/last-tick")
    assert (ended.stdout, ended.stderr) == ("4\n", "app | tick 4\n")


def test_the_clock_stands_at_the_prompt(run: Path) -> None:
    words = [*TRIAL, "replay", "--at", "2500ms", "--exec", "app"]
    with subprocess.Popen(words, cwd=run, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as it:
        assert it.stdin
        assert it.stdout
        times = []
        for _ in range(2):
            it.stdin.write(b"date +%s.%N\n")
            times.append(float(it.stdout.readline()))
            time.sleep(1)
    assert 0 < times[1] - times[0] < 0.01
    assert it.returncode == 0


def test_an_event_is_a_moment(run: Path) -> None:
    lines = trial(run, "trace", "show", "--format=jsonl").stdout.splitlines()
    number = next(json.loads(line)["i"] for line in lines if "tick 5" in line)
    assert shell(run, f"#{number}", "cat /tmp/last-tick").stdout == "5\n"


def test_the_default_moment_is_the_failure_or_the_last_of_the_program(run: Path) -> None:
    assert "fails)" in trial(run, "replay", "--exec", "verify", "--", "true").stderr
    ended = trial(run, "replay", "--exec", "app", "--", "cat", "/tmp/last-tick")
    assert ended.stdout == "2\n"
    assert "just before it ends" in ended.stderr


def test_files_can_be_read_after_a_crash(run: Path) -> None:
    assert shell(run, "8500ms", "cat /tmp/last-tick").stdout == "6\n"


def test_other_machines_stand(run: Path) -> None:
    assert "all machines but app stand" in shell(run, "2s", "bash -c ': </dev/tcp/kafka/9092'").stderr


@pytest.mark.parametrize(
    ("words", "status", "error"),
    [
        ("--exec ap", 2, "there is no node `ap`; programs run on app, verify"),
        ("--debug broker-1", 2, "broker-1 is part of Trial's model"),
        ("--exec app --at 500ms", 2, "app is not running at 0.500000 s; it starts at 1.0"),
        ("--exec app --at 900s", 2, "--at: the run ends at"),
        ("--debug app --at 900s", 2, "--at: the run ends at"),
        ("--exec app --at #9999999", 2, "there is no event #9999999"),
        ("--debug app:x", 2, "`x` is no port"),
        ("--debug app --exec app", 2, "cannot be used with"),
        ("--exec app --at 2s -- nothing", 127, "there is no command `nothing`"),
    ],
)
def test_errors(run: Path, words: str, status: int, error: str) -> None:
    ended = trial(run, "replay", *words.split())
    assert error in ended.stderr
    assert ended.returncode == status


def test_a_port_in_use_is_named(run: Path) -> None:
    with socket.create_server(("127.0.0.1", 0)) as own:
        port = own.getsockname()[1]
        assert f"cannot listen on 127.0.0.1:{port}" in trial(run, "replay", "--debug", f"app:{port}").stderr
