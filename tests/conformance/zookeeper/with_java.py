"""ZooKeeper's Java client, Curator, and brokers of Apache Kafka 3.9, on the ensemble."""

import json
import subprocess
from collections.abc import Iterator
from pathlib import Path

from ensemble import SERVERS, Ensemble, until
from with_kazoo import client

HERE = Path(__file__).parent


class Java:
    """Starts Java programs with Kafka's jars, and remembers them."""

    def __init__(self, jars: str, home: Path) -> None:
        self.jars, self.home = jars, home
        self.started: list[subprocess.Popen[str]] = []

    def start(self, name: str, *words: str) -> subprocess.Popen[str]:
        command = ["java", "-Xmx384m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{self.jars}/*", *words]
        with (self.home / f"{name}.log").open("a") as log:
            pipe = subprocess.PIPE
            self.started.append(subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=log, text=True))
        return self.started[-1]


def features(ensemble: Ensemble, java: Java, name: str) -> Iterator[tuple[str, str]]:
    """The features that a program beside this file tries, each with its outcome."""
    program = java.start(name.lower(), str(HERE / f"{name}.java"), ensemble.connect)
    assert program.stdin and program.stdout
    for line in program.stdout:
        if line.startswith("kill "):
            ensemble.restart([int(line.split()[1]) - ensemble.port])
            print("back", file=program.stdin, flush=True)
        else:
            feature, _, outcome = line.strip().partition("|")
            yield feature, outcome
    assert program.wait() == 0, "the program has failed"


def start_broker(ensemble: Ensemble, java: Java, nth: int) -> subprocess.Popen[str]:
    settings = {
        "broker.id": nth,
        "listeners": f"PLAINTEXT://127.0.0.1:{ensemble.port + 10 + nth}",
        "log.dirs": java.home / f"kafka-{nth}",
        "zookeeper.connect": f"{ensemble.connect}/kafka",
        "zookeeper.session.timeout.ms": 10_000,
        "min.insync.replicas": 2,
        "log.cleaner.enable": "false",
    }
    file = java.home / f"kafka-{nth}.properties"
    file.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
    return java.start(f"kafka-{nth}", "kafka.Kafka", str(file))


def kafka(ensemble: Ensemble, java: Java, rounds: int) -> Iterator[tuple[str, str]]:
    """Kafka under load, while the leader, a follower, a majority or all of the servers are killed."""
    brokers = {nth: start_broker(ensemble, java, nth) for nth in (1, 2, 3)}
    with client(ensemble) as zk:

        def registered() -> int:
            stat = zk.retry(zk.exists, "/kafka/brokers/ids")
            return int(stat.numChildren) if stat else 0

        until("three brokers", lambda: registered() == 3, 180)
        bootstrap = ",".join(f"127.0.0.1:{ensemble.port + 10 + nth}" for nth in brokers)
        load = java.start("load", str(HERE / "Load.java"), bootstrap)
        assert load.stdin and load.stdout
        orders, answers = load.stdin, load.stdout

        def works() -> None:
            print("go", file=orders, flush=True)
            assert answers.readline() == "done\n", "the load has ended"

        assert answers.readline() == "ready\n", "the load has not begun"
        yield "three brokers start, and create a topic", "ok"
        for nth in range(rounds):
            leader = ensemble.leader()
            other = next(server for server in SERVERS if server != leader)
            ensemble.restart([[leader], [other], [leader, other], [leader], list(SERVERS)][nth % 5], down=1)
            works()
        yield f"topics are created and deleted after each of {rounds} rounds of kill -9", "ok"
        controller = json.loads(zk.retry(zk.get, "/kafka/controller")[0])["brokerid"]
        brokers[controller].kill()
        until("the controller's session to expire", lambda: registered() == 2)
        until("another controller", lambda: zk.retry(zk.exists, "/kafka/controller"))
        yield "kill -9 of the controller: its session expires, and another broker takes over", "ok"
    orders.close()
    acknowledged, failed, missing = map(int, answers.readline().split())
    outcome = "ok" if acknowledged > 0 and failed == missing == 0 else f"{failed} failed, {missing} are missing"
    yield f"acks=all loses none of {acknowledged:,} records", outcome
