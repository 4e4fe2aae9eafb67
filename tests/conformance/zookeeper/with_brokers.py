"""Trial's own brokers on ZooKeeper, operated through znodes as Kafka's tools once did."""

import json
import subprocess
from collections.abc import Iterator
from typing import Any

from ensemble import Ensemble, until
from with_java import HERE, Java
from with_kazoo import client


def operated(program: str, java: Java, port: int) -> Iterator[tuple[str, str]]:
    """Four brokers and three servers in one process, from `port` on."""
    command = [program, "--brokers", "4", "--zookeepers", "3", "--listen", f"127.0.0.1:{port}"]
    command += ["--data", str(java.home / "own"), "--set", "tickTime=200", "--set", "min.insync.replicas=2"]
    with (java.home / "own.log").open("w") as log:
        cluster = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=log, stderr=log, text=True)
    java.started.append(cluster)
    with client(Ensemble(program, java.home, port + 3)) as zk:

        def read(path: str) -> Any:
            return json.loads(zk.retry(zk.get, path)[0])

        until("four brokers", lambda: zk.exists("/brokers/ids") and len(zk.get_children("/brokers/ids")) == 4)
        load = java.start("own-load", str(HERE / "Load.java"), f"127.0.0.1:{port},127.0.0.1:{port + 1}")
        assert load.stdin and load.stdout
        orders, answers = load.stdin, load.stdout

        def works() -> None:
            print("go", file=orders, flush=True)
            assert answers.readline() == "done\n", "the load has ended"

        assert answers.readline() == "ready\n", "the load has not begun"
        works()
        old = read("/brokers/topics/orders")["partitions"]["0"]
        new = [*({1, 2, 3, 4} - set(old)), *old[1:]]
        plan = {"version": 1, "partitions": [{"topic": "orders", "partition": 0, "replicas": new}]}
        zk.create("/admin/reassign_partitions", json.dumps(plan).encode())
        until("the end of the reassignment", lambda: not zk.exists("/admin/reassign_partitions"))
        state = read("/brokers/topics/orders/partitions/0/state")
        assert read("/brokers/topics/orders")["partitions"]["0"] == new
        assert (state["leader"], sorted(state["isr"])) == (new[0], sorted(new)), state
        yield "a partition under load moves by /admin/reassign_partitions", "ok"

        zk.create("/brokers/topics/by-hand", b'{"version":1,"partitions":{"0":[2,3]}}')
        until("a leader", lambda: zk.exists("/brokers/topics/by-hand/partitions/0/state"))
        zk.create("/admin/delete_topics/by-hand")
        until("the deletion", lambda: not zk.exists("/brokers/topics/by-hand"))
        yield "a topic is created and deleted by znodes", "ok"

        former = read("/controller")["brokerid"]
        print("crash controller:active\ncrash zookeeper:leader", file=cluster.stdin, flush=True)
        until("another controller", lambda: zk.retry(zk.exists, "/controller_epoch").version > 1)
        print(f"restart broker-{former}", file=cluster.stdin, flush=True)
        works()
    orders.close()
    acknowledged, failed, missing = map(int, answers.readline().split())
    outcome = "ok" if acknowledged > 0 and failed == missing == 0 else f"{failed} failed, {missing} are missing"
    yield "the controller and ZooKeeper's leader crash, and acks=all loses nothing", outcome
