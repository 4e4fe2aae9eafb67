"""A Kafka cluster on real sockets: `trial serve --for-tests` as a child process."""

from __future__ import annotations

import contextlib
import json
import os
import queue
import subprocess
import threading
import warnings
from collections.abc import Mapping, Sequence
from pathlib import Path
from types import TracebackType
from typing import Any, Literal

from . import program
from .security import Credentials, Users

# The program ends every command within a minute.
PATIENCE_S = 120
UNUSED_FAULT = "injected fault never hit a request: "
# Pytest then shows the line of the test, and not those of this file.
__tracebackhide__ = True


class ClusterError(RuntimeError):
    """The cluster has refused a command, or has ended."""


class UnusedFaultWarning(UserWarning):
    """A fault of `Cluster.next` never hit a request, so the test did not exercise it."""


class Cluster:
    """Three brokers and three controllers on free ports.

    The cluster ends with this process at the latest, also after `kill -9`, and removes its data. A node is named as
    `broker-1`, or by its role, as `leader:orders-0`, `coordinator:billing` or `controller:active`. Times are seconds.
    """

    bootstrap: str
    """The `bootstrap.servers` for your clients."""
    security_folder: Path | None
    """The certificates, keys and client settings that a secure cluster has made."""
    notes: list[str]
    """What the cluster has said by itself, such as the reason for which it has disconnected a client."""

    def __init__(
        self,
        scenario: str | os.PathLike[str] | None = None,
        *,
        topics: Sequence[str] | Mapping[str, int] = (),
        brokers: int | None = None,
        config: Mapping[str, str | float | bool] | None = None,
        secure: bool | str = False,
        schema_registry: bool = False,
        set: Mapping[str, object] | None = None,
        options: Sequence[str] = (),
    ) -> None:
        """Starts the cluster, and waits until it serves.

        `scenario` is a file with brokers, settings and topics. `topics` are names, or the partitions of each name.
        `config` has lines of `server.properties`. `secure` is `SASL_SSL` (or `True`), `SSL`, `SASL_PLAINTEXT` or a
        file. `set` has any value of the scenario, `options` more for `trial serve`.
        """
        values: dict[str, object] = {} if brokers is None else {"topology.brokers": brokers}
        words = ["serve", *(["--schema-registry"] if schema_registry else []), "--for-tests"]
        words += [f"--config={it}" for it in _pairs(config or {})]
        words += ["--secure" if secure is True else f"--secure={secure}"] if secure else []
        words += [*program.changes({**values, **(set or {})}), *options]
        self._process = subprocess.Popen(
            [*program.command(), *words, *(["--", os.fspath(scenario)] if scenario else [])],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            encoding="utf-8",
            errors="replace",
        )
        self.notes = []
        self._unused: list[str] = []
        self._results: queue.SimpleQueue[dict[str, Any] | None] = queue.SimpleQueue()
        self._turn = threading.Lock()
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()
        try:
            # The results of `--do` come first.
            while (first := self._result("serve"))["event"] != "ready":
                pass
            self.bootstrap = first["bootstrap"]
            self._schema_registry: str | None = first.get("schema_registry")
            security = first.get("security", {})
            self._is_secure = bool(security)
            self.security_folder = Path(security["folder"]) if security.get("users") else None
            self._users = Users(security.get("users", []), self.security_folder)
            for name in [topics] if isinstance(topics, str) else topics:
                self.create_topic(name, topics[name] if isinstance(topics, Mapping) else 1)
        except BaseException:
            self.close()
            raise

    @property
    def schema_registry(self) -> str:
        """The URL of the schema registry."""
        if self._schema_registry is None:
            raise AttributeError("the cluster has no schema registry: start it with schema_registry=True")
        return self._schema_registry

    def client_config(self, user: str | None = None) -> dict[str, str]:
        """All that confluent-kafka needs to connect. On a secure cluster, `user` is `admin` unless given."""
        secured = self._users.config(user or "admin") if user or self._is_secure else {}
        return {"bootstrap.servers": self.bootstrap, **secured}

    def credentials(self, user: str = "admin") -> Credentials:
        """A user of a secure cluster. `admin` is a super user, `alice` may use all topics and groups, `bob` none."""
        return self._users.credentials(user)

    def create_topic(
        self,
        name: str,
        partitions: int = 1,
        replication: int | None = None,
        config: Mapping[str, str | int | bool] | None = None,
    ) -> None:
        """Creates a topic. Without `replication` it has three replicas, or one on each broker."""
        self._say("topic", name, *_pairs({"partitions": partitions, "replication": replication, **(config or {})}))

    def topics(self) -> list[str]:
        """The names of all topics but Kafka's own."""
        return self.do("topics").split()

    def who(self, *roles: str) -> list[str]:
        """The nodes that have these roles now."""
        return self._say("who", *roles).split()

    def crash(self, *nodes: str) -> list[str]:
        """Kills nodes, like `kill -9`. Returns their names."""
        return self._each("crash", nodes)

    def shutdown(self, *nodes: str) -> list[str]:
        """Starts a controlled shutdown of nodes. Returns their names."""
        return self._each("shutdown", nodes)

    def restart(self, *nodes: str) -> None:
        """Starts nodes that are down. `settle` waits until they have caught up."""
        self._say("restart", *nodes)

    def pause(self, *nodes: str) -> list[str]:
        """Freezes nodes. Returns their names."""
        return self._each("pause", nodes)

    def resume(self, *nodes: str) -> None:
        """Lets frozen nodes go on."""
        self._say("resume", *nodes)

    def cut(self, one: str, other: str | None = None, *, one_way: bool = False) -> None:
        """Breaks the links between two sides, or between one and all others.

        A side is nodes with commas between them, `brokers`, `controllers` or `clients`.
        """
        self._say("cut", one, *([">"] if one_way else []), *([] if other is None else [other]))

    def delay(self, one: str, other: str, seconds: float, *, one_way: bool = False) -> None:
        """Delays the messages between two sides."""
        self._say("delay", one, *([">"] if one_way else []), other, _time(seconds))

    def reset(self, one: str, other: str) -> None:
        """Closes the connections between two sides."""
        self._say("reset", one, other)

    def slow_disk(self, node: str, seconds: float) -> None:
        """Lets every disk operation of a node take this much longer."""
        self._say("slow_disk", node, _time(seconds))

    def next(
        self,
        api: str,
        error: str | None = None,
        *,
        times: int | Literal["all"] = 1,
        close: bool = False,
        delay: float | None = None,
        after: bool = False,
        topic: str | None = None,
        partition: int | None = None,
        group: str | None = None,
        client: str | None = None,
        broker: str | None = None,
    ) -> None:
        """Gives the next requests of clients an error, a closed connection or a late response.

        `api` and `error` are Kafka's names: `Produce`, `NOT_LEADER_OR_FOLLOWER`. With `after` the broker carries the
        request out first. The last five arguments choose requests. A fault that ends without a hit gives an
        `UnusedFaultWarning`.
        """
        effects = [error, "close" if close else None, delay and _time(delay), "after" if after else None]
        only = {"topic": topic, "partition": partition, "group": group, "client": client, "broker": broker}
        chosen = [f'{key}="{value}"' for key, value in only.items() if value is not None and key != "broker"]
        first = _line("next", str(times), api, *(it for it in effects if it), *_pairs({"broker": broker}))
        self.do(" ".join([first, *chosen]))

    def pending(self) -> str:
        """What `next` has asked for, and how many requests it has hit."""
        return self.do("pending")

    def clear(self) -> None:
        """Ends what `next` has asked for."""
        self.do("clear")

    def heal(self) -> None:
        """Ends all faults of links, disks and requests, and resumes frozen nodes."""
        self.do("heal")

    def settle(self) -> None:
        """Heals, starts the nodes that are down, and waits until all replicas are in sync."""
        self.do("settle")

    def status(self) -> str:
        """The state of nodes and partitions, as text for people."""
        return self.do("status")

    def do(self, line: str) -> str:
        """Carries out a line as typed to `trial serve`, and returns the answer."""
        if not line.strip() or "\n" in line:
            raise ValueError(f"expected one line with a command: {line!r}")
        assert self._process.stdin is not None
        with self._turn:
            # The result says why the cluster has ended.
            with contextlib.suppress(OSError, ValueError):
                self._process.stdin.write(line + "\n")
                self._process.stdin.flush()
            text = str(self._result(line)["text"])
            self._warn_of_unused_faults()
            return text

    def close(self) -> None:
        """Ends the cluster, and removes its data."""
        assert self._process.stdin is not None
        with contextlib.suppress(OSError):
            # A process that the test has forked keeps the pipe open, so its end alone may not arrive.
            self._process.stdin.close()
        try:
            self._process.wait(2)
        except subprocess.TimeoutExpired:
            self._process.terminate()
            self._process.wait()
        self._reader.join()
        self._warn_of_unused_faults()

    def __enter__(self) -> Cluster:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.close()

    def _warn_of_unused_faults(self) -> None:
        unused = [self._unused.pop(0) for _ in range(len(self._unused))]
        if unused:
            warnings.warn("\n".join(unused), UnusedFaultWarning, stacklevel=3)

    def _say(self, *words: str) -> str:
        return self.do(_line(*words))

    def _each(self, command: str, nodes: Sequence[str]) -> list[str]:
        names = self.who(*nodes) if nodes else []
        self._say(command, *names)
        return names

    def _read(self) -> None:
        assert self._process.stdout is not None
        with self._process.stdout as lines:
            for line in lines:
                # Lines of standard error are no JSON.
                message = json.loads(line) if line.startswith('{"') else {"event": "note", "text": line.rstrip()}
                if message["event"] == "note":
                    self.notes.append(message["text"])
                    if message["text"].startswith(UNUSED_FAULT):
                        self._unused.append(message["text"])
                else:
                    self._results.put(message)
        self._results.put(None)

    def _result(self, line: str) -> dict[str, Any]:
        try:
            result = self._results.get(timeout=PATIENCE_S)
        except queue.Empty:
            # A late result would be taken for that of the next command.
            self._process.kill()
            raise ClusterError(f"{line}: no response within {PATIENCE_S} s") from None
        if result is None:
            self._results.put(None)
            ended = f"{line}: the cluster has ended with exit code {self._process.wait()}"
            raise ClusterError("\n".join([ended, *self.notes]))
        if result["event"] == "not_done":
            raise ClusterError(f"{line}: {result['text']}")
        return result


def _line(*words: str) -> str:
    for word in words:
        if word.split() != [word]:
            raise ValueError(f"expected one word: {word!r}")
    return " ".join(words)


def _pairs(values: Mapping[str, object]) -> list[str]:
    given = ((key, str(value).lower() if isinstance(value, bool) else value) for key, value in values.items())
    return [f"{key}={value}" for key, value in given if value is not None]


def _time(seconds: float) -> str:
    return f"{round(seconds * 1e6)}us"
