"""System calls without a signal, and a loop that ends its turns but never waits."""

import subprocess
from pathlib import Path
from typing import Any

import pytest


@pytest.fixture(autouse=True)
def _compiled(folder: Path) -> None:
    subprocess.run(["cc", "-pthread", "-fPIE", "-pie", "-o", "hot_calls", "hot_calls.c"], cwd=folder, check=True)


def test_patched_calls_keep_registers_across_threads_signals_and_exec(trial: Any) -> None:
    assert "all calls were right" in trial("./hot_calls", feed=False, words="run --until=14s --only=app").text


def test_an_endless_loop_that_reads_the_clock_ends_after_computes(trial: Any) -> None:
    program = {"name": "app", "run": ["./hot_calls", "endless"], "computes": "1s"}
    assert "has computed for 1s" in trial(workload=[{"program": program}], words="run --until=4s").text
