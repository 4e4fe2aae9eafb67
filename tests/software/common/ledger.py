"""Books Kafka's orders in a server, through the entry's store.py.

An offset is committed once the server has acknowledged the order. So an order that the server loses stays missing.
"""

import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from typing import Any

import store
import topics
from confluent_kafka import Consumer


def retry(action: Callable[..., Any], *arguments: object, **keywords: object) -> Any:
    deadline = time.monotonic() + 120
    while True:
        try:
            return action(*arguments, **keywords)
        except Exception as error:
            if time.monotonic() > deadline:
                raise
            print(f"retrying after {error!r:.200}", flush=True)
            time.sleep(1)


def consume() -> None:
    consumer = Consumer(topics.CONFIG | {"group.id": "ledger", "auto.offset.reset": "earliest"})
    consumer.subscribe(["orders"])
    while True:
        record = consumer.poll(1)
        if record is not None and not record.error():
            retry(store.book, f"{record.partition()}-{record.offset()}")
            retry(consumer.commit, record, asynchronous=False)


def verify() -> None:
    topics.expect_same(list(topics.read("orders")), set(retry(store.booked)))


def natively(*stops: str) -> None:
    """Needs no Kafka. Books each order twice, as a retry would. A stop is `crash` or `shutdown`."""
    orders: list[str] = []
    for start, stop in enumerate([*stops, "shutdown"]):
        with subprocess.Popen(["sh", "-e", "serve.sh"], start_new_session=True) as server:
            try:
                for offset in range(20):
                    orders.append(f"{start}-{offset // 2}")
                    retry(store.book, orders[-1])
                topics.expect_same(set(orders), set(retry(store.booked)))
                if stop == "shutdown":
                    server.terminate()
                    # As in a run, an error code after SIGTERM is no failure. Consul and NATS exit with 1.
                    assert server.wait(30) >= 0 or server.returncode == -signal.SIGTERM, server.returncode
            finally:
                with suppress(ProcessLookupError):
                    os.killpg(server.pid, signal.SIGKILL)


if __name__ == "__main__":
    commands: dict[str, Callable[..., None]] = {"consume": consume, "verify": verify, "natively": natively}
    commands[sys.argv[1]](*sys.argv[2:])
