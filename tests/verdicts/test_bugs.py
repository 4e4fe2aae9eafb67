"""The benchmark in tests/bugs: its count of CPU time, and its `verify`."""

import os
import runpy
import shutil
import sys
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

BUGS = Path(__file__).parents[1] / "bugs"


def test_the_budget_counts_ended_orphans_and_running_processes(tmp_path: Path) -> None:
    work = f"{sys.executable} -c 'import time\nwhile time.process_time() < 0.3: pass'"
    words = ["sh", "-c", f"(setsid {work} &) | cat; sleep 1; echo $$; while :; do :; done"]
    tree = runpy.run_path(str(BUGS / "processes.py"))["ProcessTree"](words, tmp_path, os.environ, tmp_path / "log")
    with closing(tree):
        [(pid, seconds)] = [(int(line), tree.cpu_seconds) for line in tree.lines(budget=0.6)]
    assert 0.25 < seconds < 0.6 <= tree.cpu_seconds
    assert not Path(f"/proc/{pid}").exists()


@pytest.mark.parametrize(
    ("journal", "failure"),
    [
        ("handled 0/0 .,handled 0/0 .,committed 0 .,handled 0/1 .", None),
        ("handled 0/1 .", "orders are skipped: 0/0"),
        ("handled 0/0 .,handled 0/1", "orders are left over: 0/1"),
        ("handled 0/0 .,committed 0 .,handled 0/0 .,handled 0/1 .", "starts over: 0/0"),
    ],
)
def test_verify_tells_failures_apart(
    trial: Callable[..., Any], folder: Path, journal: str, failure: str | None
) -> None:
    shutil.copy(BUGS / "programs/verify.sh", folder / "judge.sh")
    (folder / "app.journal").write_text(journal.replace(",", "\n"))
    result = trial("seq 2 | kcat -b kafka:9092 -P -t orders -p 0", feed=False, verify="sh judge.sh reader")
    result.expect("FAIL" if failure else "PASS", failure or "")


@pytest.mark.parametrize(
    ("stored", "failure"), [("a/9 b/1 a/10 a/9 a/8", None), ("a/10 b/1 a/9 a/10", "out of order: a/9")]
)
def test_verify_orders_the_first_copies_of_acknowledged_payments(
    trial: Callable[..., Any], folder: Path, stored: str, failure: str | None
) -> None:
    shutil.copy(BUGS / "programs/verify.sh", folder / "judge.sh")
    (folder / "app.journal").write_text("".join(f"acknowledged {it} .\n" for it in ("a/9", "a/10", "b/1")))
    writer = f"echo {stored} | xargs -n 1 | kcat -b kafka:9092 -P -t payments -p 0"
    result = trial(writer, feed=False, verify="sh judge.sh writer ordered")
    result.expect("FAIL" if failure else "PASS", failure or "")
