"""Runs a command, and measures the CPU time of its whole process tree."""

import ctypes
import os
import select
import signal
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

PR_SET_CHILD_SUBREAPER = 36
# The shell adopts and reaps orphans, so their time stays in the tree. It outlives the command.
REAPER = 'trap : INT; "$@" </dev/null; exec >&-; read -r _'
GRACE_SECONDS = 15


def become_reaper() -> None:
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    # A shell's background job inherits an ignored SIGINT.
    signal.signal(signal.SIGINT, signal.SIG_DFL)


class ProcessTree:
    def __init__(self, words: list[str], folder: Path, env: dict[str, str], log: Path) -> None:
        with log.open("w") as errors:
            self.root = subprocess.Popen(
                ["sh", "-c", REAPER, "sh", *words],
                cwd=folder,
                env=env,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=errors,
                process_group=0,
                preexec_fn=become_reaper,
            )
        self.cpu_seconds = 0.0

    def ticks(self) -> dict[int, int]:
        """The clock ticks of each process, with those of its reaped children."""
        children: dict[int, list[int]] = {}
        ticks = {}
        for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
            with suppress(OSError, IndexError), open(f"/proc/{pid}/stat", "rb", buffering=0) as stat:
                fields = stat.read().rpartition(b")")[2].split()
                children.setdefault(int(fields[1]), []).append(pid)
                ticks[pid] = sum(map(int, fields[11:15]))
        tree = [self.root.pid]
        for pid in tree:
            tree.extend(children.get(pid, []))
        return {pid: ticks[pid] for pid in tree}

    def read(self) -> bytes | None:
        """The output of up to a second, or `None` at its end."""
        assert self.root.stdout
        if not select.select([self.root.stdout], [], [], 1)[0]:
            return b""
        return os.read(self.root.stdout.fileno(), 65536) or None

    def lines(self, budget: float) -> Iterator[bytes]:
        """The lines of standard output, until the command ends or has used `budget` CPU seconds."""
        rest = b""
        while True:
            output = self.read()
            # A process that is reaped during the scan is missing once.
            self.cpu_seconds = max(self.cpu_seconds, sum(self.ticks().values()) / os.sysconf("SC_CLK_TCK"))
            if output is None or self.cpu_seconds >= budget:
                return
            *lines, rest = (rest + output).split(b"\n")
            yield from lines

    @contextmanager
    def paused(self) -> Iterator[None]:
        """A campaign's workers have their own process groups. They finish their runs, and get no new ones."""
        os.killpg(self.root.pid, signal.SIGSTOP)
        try:
            yield
        finally:
            os.killpg(self.root.pid, signal.SIGCONT)

    def close(self) -> None:
        """Interrupts the command, lets it save its results, and kills what is left."""
        os.killpg(self.root.pid, signal.SIGINT)
        deadline = time.monotonic() + GRACE_SECONDS
        while time.monotonic() < deadline and self.read() is not None:
            pass
        for pid in self.ticks().keys() - {self.root.pid}:
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        self.root.communicate()
