"""Branches of containers, the fallback, and a killed worker. Needs Debian's `busybox-static`."""

import os
import signal
import subprocess
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import pytest
from containers import Image, Project, busybox, sh

NEMESIS = {"between": ["2s", "5s"], "every": "700ms", "lasts": "300ms", "weights": {"client_restart": 1}}
FUZZ = ["fuzz", "it.json", "--base=1", "--jobs=1", "--shrink-time=0s"]


@pytest.fixture
def it(tmp_path: Path) -> Project:
    project = Project(tmp_path)
    (tmp_path / "tmp").mkdir()
    project.variables |= {"TRIAL_BRANCHES": "check", "TMPDIR": str(tmp_path / "tmp")}
    return project


def test_each_branch_finds_the_image_and_the_volumes_of_its_trunk(it: Project) -> None:
    (it.folder / "app.tar").write_bytes(Image(busybox()).archive())
    loop = "while sleep 1; do echo $$ >>/data/log; cat /data/log /etc/group; echo $$ >>/etc/group; done | cat"
    reader = "while sleep 1; do cat /data/log; mv /data/log /data/old; done"
    volumes = ["data:/data"]
    programs = [sh(line, name=name, image="./app.tar", volumes=volumes) for name, line in (("a", loop), ("b", reader))]
    it.write(*programs, nemesis=NEMESIS, verify={"run": ["true"], "quiet": "1s"})
    text = it.trial(*FUZZ, "--seeds=3")
    # The run without faults is a branch, too.
    assert text.count(" same") == 4, text


def test_what_cannot_be_copied_runs_without_a_fork(it: Project) -> None:
    it.write(sh("mkfifo /tmp/$$; exec sleep 999 3<>/tmp/$$"), nemesis=NEMESIS, verify={"run": ["true"], "quiet": "1s"})
    assert "2 did not: a named pipe is open" in it.trial(*FUZZ, "--seeds=2")


def children(process: int) -> list[int]:
    with suppress(OSError):
        lists = Path(f"/proc/{process}/task").glob("*/children")
        return [int(child) for it in lists for child in it.read_text().split()]
    return []


def is_alive(process: int) -> bool:
    """A zombie has no program."""
    return Path(f"/proc/{process}/exe").exists()


def wait_until(condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.02)


def test_a_killed_worker_leaves_no_process_and_no_directory(it: Project) -> None:
    program = sh("exec perl -e 'sleep 3; $i++ while $i < 1e7; sleep'")
    it.write(program, nemesis={**NEMESIS, "weights": {"crash": 1}})
    typed = [os.environ["TRIAL"], *FUZZ, "--seeds=2", "--no-ci"]
    with subprocess.Popen(typed, cwd=it.folder, env=os.environ | it.variables | {"TRIAL_BRANCHES": "on"}) as campaign:
        # The program, its copy, and the branch.
        wait_until(lambda: any(len(children(worker)) == 3 for worker in children(campaign.pid)))
        [worker] = children(campaign.pid)
        left = children(worker)
        os.kill(worker, signal.SIGKILL)
    wait_until(lambda: not any(map(is_alive, left)))
    assert not list(Path(it.variables["TMPDIR"]).iterdir())
