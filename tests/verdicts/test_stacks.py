"""`replay --stacks`, and the stacks of hangs, with the programs of programs/stuck/stuck.py."""

import json
import os
import subprocess
from pathlib import Path
from typing import Any

import pytest


class Run:
    """A saved run of one program beside one broker."""

    def __init__(self, folder: Path, command: str, program: dict[str, str] | None = None, **more: object) -> None:
        self.folder = folder / "stuck"
        scenario = {
            "version": 1,
            "name": "it",
            "topology": {"controllers": 1, "brokers": 1, "topics": []},
            "workload": [{"program": {"name": "app", "run": command.split(), "until": "5s", **(program or {})}}],
            "phases": {"chaos": "5s", "settle": "5s"},
            **more,
        }
        (self.folder / "it.scenario.json").write_text(json.dumps(scenario))
        self.saved = folder / "out/latest"
        self.report = self.trial("run", "it.scenario.json")

    def trial(self, *words: str) -> str:
        typed = [os.environ["TRIAL"], *words, "--no-ci", "--out=../out"]
        ended = subprocess.run(typed, cwd=self.folder, capture_output=True, text=True, check=False)
        return ended.stdout + ended.stderr

    def events(self, kind: str) -> list[str]:
        lines = self.trial("trace", "show", "--only", kind, "--format=jsonl").splitlines()
        return [f"#{it['i']}" for it in map(json.loads, lines) if it.get("k") in (kind, "world")]

    def threads(self, *words: str) -> list[Any]:
        document = json.loads(self.trial("replay", "--stacks=app", "--format=json", *words))
        assert document["identical"]
        assert not any(it["notes"] for it in document["processes"])
        return [thread for it in document["processes"] for thread in it["threads"]]

    def marked(self, *words: str) -> list[str]:
        [thread] = [it for it in self.threads(*words) if it["marked"]]
        return own_lines(thread)


def own_lines(thread: dict[str, Any]) -> list[str]:
    return [it["source"] for it in thread["frames"] if it["own"]]


def test_an_event_has_the_stack_of_its_call(folder: Path) -> None:
    run = Run(folder, "python stuck.py calls")
    assert [run.marked("--at", it)[1] for it in run.events("program.print")] == ["first()", "second()"]
    requests = run.events("program.request")
    others = run.events("program.sync") + run.events("program.end")
    lines = ["broker.sendall(request(1))", "broker.sendall(request(2))", "os.fsync(file)", "os._exit(0)"]
    assert [run.marked("--at", it)[0] for it in requests + others] == lines
    (run.saved / "scenario.json").rename(run.saved / "../it.repro.json")
    assert run.marked("../out/runs/it.repro.json", "--at", requests[1])[0] == lines[1]


def test_debians_older_python_has_stacks_too(folder: Path) -> None:
    run = Run(folder, "/usr/bin/python3 stuck.py calls")
    assert run.marked("--at", run.events("program.print")[0])[1] == "first()"


def test_a_repro_gives_the_stacks_of_its_run_directory_in_one_replay(folder: Path) -> None:
    crash = {"id": "it", "when": {"at": "3s"}, "do": {"crash": {"node": "app"}}}
    for command, faults, kinds in [
        ("calls", [], ["program.print", "program.request", "program.end"]),
        ("waits", [crash], ["node.crash", ""]),
    ]:
        run = Run(folder, f"python stuck.py {command}", faults=faults, verify={"run": ["false"]})
        for kind in kinds:
            words = ["--stacks=app", "--format=json", *(["--at", run.events(kind)[0]] if kind else [])]
            paths = (run.saved, run.saved / "scenario.json")
            saved, repro = (json.loads(run.trial("replay", str(it), *words)) for it in paths)
            assert repro["processes"] and repro["processes"] == saved["processes"], kind
            assert (repro["replays"], repro["identical"]) == (1, True), kind


def test_threads_tasks_and_processes_are_shown_and_folded(folder: Path) -> None:
    run = Run(folder, "python stuck.py waits")
    text = run.trial("replay", "--stacks=app", "--at=2s")
    for part in ("3 threads worker-0, worker-1, worker-2 [in futex]", "task taker", "await queue.get()", "(1e6)"):
        assert text.count(part) == 1, text
    assert "> work (stuck.py:50)\n        lock.acquire()" in text
    assert "app is not running at 6.0" in run.trial("replay", "--stacks=app", "--at=6s")
    assert not (run.saved / "stacks.txt").exists()
    (run.folder / "stuck.py").write_text("")
    missed = run.trial("replay", "--stacks=app", "--at=2s")
    assert "stuck.py has changed" in " ".join(missed.split()), missed


def test_code_in_the_copy_cannot_change_the_run(folder: Path) -> None:
    assert [it["name"] for it in Run(folder, "python stuck.py meddles").threads("--at=2s")] == ["meddler"]


@pytest.mark.parametrize(
    ("command", "verify", "parts"),
    [
        ("python stuck.py loops", "true", ["while it computes", "<- stopped here", "range(10**15)"]),
        ("python stuck.py ignores", "true", ["killed after SIGTERM", "signal.pause()"]),
        ("true", "python stuck.py waits", ["when its time is over", "lock.acquire()"]),
        ("python stuck.py falls_silent", "false", ["neither produces nor fetches", "threading.Event().wait()"]),
    ],
)
def test_a_hang_gets_stacks_without_asking(folder: Path, command: str, verify: str, parts: list[str]) -> None:
    run = Run(folder, command, {"computes": "1s", "until": "12s"}, verify={"run": verify.split()})
    for text in (run.report, (run.saved / "report.txt").read_text(), (run.saved / "stacks.txt").read_text()):
        assert all(it in text for it in parts), text


def test_silence_is_no_hang_unless_the_run_fails(folder: Path) -> None:
    run = Run(folder, "python stuck.py falls_silent", {"until": "12s"}, verify={"run": ["true"]})
    assert "hangs" not in json.loads((run.saved / "result.json").read_text())
