"""Starts a broker, Kafka's or Trial's, with the settings of settings.properties, and sends requests to it."""

import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from typing import Any, Self

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parent.parent
HOST = "127.0.0.1"


def is_free(port: int) -> bool:
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind((HOST, port))
        except OSError:
            return False
    return True


def free_port(after: int = 0) -> int:
    """A port for a broker. The next one is for its controller. On taken ports the calls would go to another cluster."""
    first = int(os.environ.get("PORT", "17092"))
    # With PORT, the first cluster listens there and nowhere else.
    ports = [first] if "PORT" in os.environ and not after else range(max(first, after + 2), first + 10_000, 2)
    found = next((port for port in ports if is_free(port) and is_free(port + 1)), 0)
    return found or sys.exit(f"port {first} or the next one is taken: set PORT to the first of two free ones")


# Trial has no such thread: it assigns partitions at once.
ONLY_KAFKA = ["group.consumer.assignor.offload.enable=false"]
# Trial reads the settings that begin like this from the file of `--secure`.
SECURITY = (
    "security.",
    "sasl.",
    "listener.name.",
    "authorizer.",
    "super.users",
    "allow.everyone.",
    "connections.max.reauth.ms",
    "connection.failed.authentication.",
)
# Neither lives long.
JAVA = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"]


def jars(release: str = "") -> str:
    """The class path of Kafka's clients and servers. Maven fetches them once, for the tests of clients, too."""
    folder, packages = ROOT / "target" / "conformance" / "jars", ROOT / "tests" / "conformance" / "java" / "pom.xml"
    if release:
        folder, packages = folder.with_name(f"jars-{release}"), HERE / f"kafka-{release}.pom.xml"
    # Copied anew if the list of packages has changed.
    if not folder.exists() or folder.stat().st_mtime < packages.stat().st_mtime:
        part = folder.with_suffix(".part")
        shutil.rmtree(part, ignore_errors=True)
        subprocess.run(
            [
                "mvn",
                "-q",
                "-B",
                "-f",
                str(packages),
                "dependency:copy-dependencies",
                "-DincludeScope=runtime",
                f"-DoutputDirectory={part}",
            ],
            check=True,
        )
        shutil.rmtree(folder, ignore_errors=True)
        part.rename(folder)
    return f"{folder}/*"


def settings(name: str) -> list[str]:
    """The lines of a file of settings. A script needs none."""
    file = HERE / f"{name}.properties"
    lines = file.read_text().splitlines() if file.exists() else []
    return [line for line in lines if line and not line.startswith("#")]


def release_of(lines: Sequence[str]) -> str:
    """The `kafka.version` in these settings. Empty for the newest release."""
    return dict(line.split("=", 1) for line in lines).get("kafka.version", "")


def login(connection: str) -> dict[str, Any]:
    """How Ask.java opens a connection of this name to a secure cluster. README.md lists the forms of names."""
    name, at, user = connection.partition("@")
    user = user if at else "admin"
    calls = [
        {"api": "SaslHandshake", "version": 1, "request": {"mechanism": "PLAIN"}},
        {"api": "SaslAuthenticate", "version": 2, "request": {"authBytes": {"plain": ["", user, f"{user}-secret"]}}},
    ]
    if user in ("", "PLAIN"):
        return {"login": calls[:1] if user else [], "once": not name}
    return {"login": calls}


class Asker:
    """The program that speaks Kafka's frames. It serves all clusters of one release."""

    def __init__(self, release: str = "") -> None:
        self.clusters, self.release = 0, release
        classes, source = jars(release), HERE / "Ask.java"
        if release:
            # Older releases have the record classes in another package.
            text = source.read_text().replace(".record.internal.", ".record.")
            source = ROOT / "target" / "conformance" / source.name
            source.write_text(text)
        self.process = subprocess.Popen(
            [*JAVA, "-cp", classes, str(source), HOST],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )

    def ask(self, **call: Any) -> dict[str, Any]:
        """Sends a request and gives the answer, or what happened instead."""
        assert self.process.stdin and self.process.stdout
        print(json.dumps(call), file=self.process.stdin, flush=True)
        answer = self.process.stdout.readline()
        if not answer:
            sys.exit("Ask.java has ended")
        said: dict[str, Any] = json.loads(answer)
        return said

    def stop(self) -> None:
        assert self.process.stdin
        self.process.stdin.close()
        self.process.wait()


class Cluster:
    """A broker that runs with its data in a folder of its own, until the `with` block ends."""

    name: str

    def __init__(self, asker: Asker, port: int = 0, more_settings: Sequence[str] = (), secure: bool = False) -> None:
        self.asker, self.port, self.secure = asker, port or free_port(), secure
        self.settings = [*settings("settings"), *(settings("secure") if secure else []), *more_settings]
        # A new cluster has new connections.
        asker.clusters += 1
        self.number = asker.clusters

    def ask(self, connection: str, **call: Any) -> dict[str, Any]:
        call |= login(connection) if self.secure else {}
        return self.asker.ask(port=self.port, connection=f"{self.number} {connection}", **call)

    def close(self, connections: str) -> None:
        """Ends all connections whose names begin with this text."""
        self.asker.ask(close=f"{self.number} {connections}")

    def __enter__(self) -> Self:
        self.data = pathlib.Path(tempfile.mkdtemp(prefix="likeness-"))
        self.output = self.data / "output"
        self.node: subprocess.Popen[bytes] | None = None
        try:
            with open(self.output, "w") as output:
                self.node = subprocess.Popen(self.command(), stdin=subprocess.DEVNULL, stdout=output, stderr=output)
            self.wait(self.node)
        except BaseException:
            self.__exit__()
            raise
        return self

    def command(self) -> list[str]:
        raise NotImplementedError

    def wait(self, node: subprocess.Popen[bytes]) -> None:
        end = time.monotonic() + 300
        while node.poll() is None and time.monotonic() < end:
            try:
                return socket.create_connection((HOST, self.port), 1).close()
            except OSError:
                time.sleep(0.1)
        raise SystemExit(f"{self.name} does not start:\n{self.output.read_text()[-2000:]}")

    def __exit__(self, *_: object) -> None:
        if self.node:
            self.node.send_signal(signal.SIGTERM)
            try:
                self.node.wait(30)
            except subprocess.TimeoutExpired:
                self.node.kill()
                self.node.wait()
        shutil.rmtree(self.data, ignore_errors=True)


def server_properties(data: pathlib.Path, port: int, own: Sequence[str]) -> pathlib.Path:
    """Writes the settings of one process of Apache Kafka that is broker and controller."""
    file = data / "server.properties"
    broker, controller = f"{HOST}:{port}", f"{HOST}:{port + 1}"
    values = dict(line.split("=", 1) for line in own)
    protocol = values.pop("security.protocol", "PLAINTEXT")
    if protocol != "PLAINTEXT":
        values |= {"inter.broker.listener.name": protocol, "sasl.mechanism.inter.broker.protocol": "PLAIN"}
        # The broker has no name on the controller's listener.
        values["super.users"] += ";User:ANONYMOUS"
    lines = [
        *(f"{key}={value}" for key, value in values.items()),
        "process.roles=broker,controller",
        "node.id=1",
        f"controller.quorum.voters=1@{controller}",
        f"listeners={protocol}://{broker},CONTROLLER://{controller}",
        "controller.listener.names=CONTROLLER",
        f"advertised.listeners={protocol}://{broker}",
        f"log.dirs={data / 'log'}",
        f"listener.security.protocol.map={protocol}:{protocol},CONTROLLER:PLAINTEXT",
    ]
    file.write_text("".join(f"{line}\n" for line in lines))
    return file


class Kafka(Cluster):
    """Apache Kafka from Maven: one process, broker and controller."""

    name = "Apache Kafka"

    def command(self) -> list[str]:
        file = server_properties(self.data, self.port, [*self.settings, *ONLY_KAFKA])
        java = [*JAVA, "-Xmx1G", "-cp", jars(self.asker.release)]
        random = subprocess.run(
            [*java, "kafka.tools.StorageTool", "random-uuid"], check=True, capture_output=True, text=True
        )
        subprocess.run(
            [*java, "kafka.tools.StorageTool", "format", "-t", random.stdout.split()[-1], "-c", str(file)],
            check=True,
            stdout=subprocess.DEVNULL,
        )
        return [*java, "kafka.Kafka", str(file)]


class Trial(Cluster):
    """Trial: one process, a broker and a controller. TRIAL_NODE names a binary that is built already."""

    name = "Trial"

    def command(self) -> list[str]:
        program = os.environ.get("TRIAL_NODE")
        if not program:
            subprocess.run(["cargo", "build", "--quiet", "-p", "trial-serve"], cwd=ROOT, check=True)
            target = pathlib.Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target"))
            program = str(target / "debug" / "trial-node")
        words = [
            program,
            "--data",
            str(self.data / "nodes"),
            "--brokers",
            "1",
            "--controllers",
            "1",
            "--listen",
            f"{HOST}:{self.port}",
        ]
        if self.secure:
            file = self.data / "secure.properties"
            file.write_text("".join(f"{line}\n" for line in self.settings if line.startswith(SECURITY)))
            words.append(f"--secure={file}")
        return words + [word for line in self.settings if not line.startswith(SECURITY) for word in ("--set", line)]
