"""Three servers of Trial's ZooKeeper, each in a process of its own."""

import socket
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

SERVERS = (1, 2, 3)


def until(what: str, holds: Callable[[], object], seconds: float = 60) -> None:
    """Waits until something holds. Fails if it does not in time."""
    ends = time.monotonic() + seconds
    while not holds():
        if time.monotonic() > ends:
            raise TimeoutError(f"waited {seconds} s for {what}")
        time.sleep(0.05)


def free_ports(count: int) -> int:
    """The first of some free ports in a row. They lie below those that the system gives to outgoing connections."""

    def is_free(port: int) -> bool:
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                return False
        return True

    return next(first for first in range(28_200, 32_000, 100) if all(map(is_free, range(first, first + count))))


class Ensemble:
    """The servers listen at the three ports after `port`."""

    def __init__(self, program: str, home: Path, port: int) -> None:
        self.program, self.home, self.port = program, home, port
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        self.connect = ",".join(f"127.0.0.1:{port + nth}" for nth in SERVERS)

    def start(self, nth: int) -> None:
        """Snapshots are frequent and the log is short, so that a server that comes back often needs a snapshot."""
        settings = ["tickTime=500", "maxSessionTimeout=30000", "snapCount=100", "commitLogCount=20"]
        settings += ["znode.container.checkIntervalMs=200"]
        command = [self.program, "--brokers", "1", "--zookeepers", "3", "--listen", f"127.0.0.1:{self.port}"]
        command += ["--data", str(self.home / "ensemble"), "--node", f"zookeeper-{nth}"]
        command += [word for setting in settings for word in ("--set", setting)]
        with (self.home / f"zookeeper-{nth}.log").open("ab") as log:
            self.processes[nth] = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def kill(self, nth: int) -> None:
        """kill -9"""
        process = self.processes.pop(nth)
        process.kill()
        process.wait()

    def word(self, nth: int, word: str) -> str:
        """The answer to a four-letter word. Empty if the server is not there."""
        try:
            with socket.create_connection(("127.0.0.1", self.port + nth), timeout=5) as connection:
                connection.sendall(word.encode())
                return connection.makefile().read()
        except OSError:
            return ""

    def leader(self) -> int:
        """The server that leads, once all running servers serve."""
        until("all servers to serve", lambda: all("Mode: " in self.word(nth, "stat") for nth in self.processes))
        return next(nth for nth in self.processes if "Mode: leader" in self.word(nth, "stat"))

    def restart(self, servers: list[int], down: float = 0.5) -> None:
        """Kills servers, starts them again, and waits until all serve."""
        for nth in servers:
            self.kill(nth)
        time.sleep(down)
        for nth in servers:
            self.start(nth)
        self.leader()
