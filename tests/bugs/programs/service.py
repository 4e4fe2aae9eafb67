"""What the Python programs share: the brokers, SIGTERM and the journal."""

import fcntl
import os
import signal
import time
from collections.abc import Iterable

BOOTSTRAP = os.environ["BOOTSTRAP"]
HOST = os.uname().nodename


class Service:
    def __init__(self) -> None:
        self.is_running = True
        self.journal: int | None = None
        signal.signal(signal.SIGTERM, self.stop)
        self.note("started", [HOST])

    def stop(self, *_: object) -> None:
        self.is_running = False

    def note(self, verb: str, names: Iterable[object]) -> None:
        """Returns when the lines are on disk. The journal stays locked until the process ends."""
        lines = "".join(f"\n{verb} {name} ." for name in names).encode()
        while lines:
            try:
                if self.journal is None:
                    self.journal = os.open(f"{HOST}.journal", os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o644)
                    fcntl.flock(self.journal, fcntl.LOCK_EX)
                if os.write(self.journal, lines + b"\n") > len(lines):
                    os.fsync(self.journal)
                    return
            except OSError as error:
                print("journal:", error)
            time.sleep(1)
