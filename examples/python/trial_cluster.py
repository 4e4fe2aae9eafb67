"""A Kafka cluster for tests: `trial serve` as a child process."""

from __future__ import annotations

import json
import os
import shlex
import subprocess
from types import TracebackType
from typing import Any


class Cluster:
    """Three brokers and three controllers on free ports.

    `TRIAL` names the program, such as `cargo trial`. Without it, `trial` must be in the PATH.
    The cluster ends with this process at the latest, and removes its data.
    """

    def __init__(self, *options: str) -> None:
        program = shlex.split(os.environ.get("TRIAL", "trial"))
        command = [*program, "serve", "--listen", "127.0.0.1:0", "--format", "jsonl", "--end-with-stdin", *options]
        self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.bootstrap: str = self._next("ready")["bootstrap"]

    def do(self, command: str) -> str:
        """Carries out a command, such as `crash leader:orders-0`. Returns what was done."""
        assert self._process.stdin is not None
        self._process.stdin.write(command + "\n")
        self._process.stdin.flush()
        result = self._next("done", "not_done", "answer")
        if result["event"] == "not_done":
            raise RuntimeError(f"{command}: {result['text']}")
        return str(result["text"])

    def _next(self, *events: str) -> dict[str, Any]:
        assert self._process.stdout is not None
        for line in self._process.stdout:
            message: dict[str, Any] = json.loads(line)
            if message["event"] in events:
                return message
        raise RuntimeError(f"trial serve has ended with exit code {self._process.wait()}")

    def __enter__(self) -> Cluster:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._process.communicate("quit\n")
