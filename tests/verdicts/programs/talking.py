"""Programs whose requests are known: `python talking.py NAME`."""

import contextlib
import itertools
import socket
import struct
import sys
import time
from pathlib import Path

SECRET = "swordfish"
CORRELATIONS = itertools.count()


def text(value: str) -> bytes:
    return struct.pack(">h", len(value)) + value.encode()


def ask(broker: socket.socket, key: int, version: int, body: bytes) -> None:
    frame = struct.pack(">hhi", key, version, next(CORRELATIONS)) + text("talking") + body
    broker.sendall(struct.pack(">i", len(frame)) + frame)
    broker.recv(int.from_bytes(broker.recv(4, socket.MSG_WAITALL)), socket.MSG_WAITALL)


def metadata(broker: socket.socket, topic: str = "orders") -> None:
    ask(broker, 3, 7, struct.pack(">i", 1) + text(topic) + b"\0")


def fetch(broker: socket.socket, offset: int, session: int = 0) -> None:
    head = struct.pack(">iiiibiii", -1, 100, 1, 10_000, 0, session, 1 if session else -1, 1)
    ask(broker, 1, 9, head + text("orders") + struct.pack(">iiiqqii", 1, 0, -1, offset, -1, 10_000, 0))


def loops() -> None:
    """Fetches three times, then asks 40 times with a leader epoch that the broker does not know."""
    with contextlib.suppress(OSError):
        socket.create_connection(("verify", 80), timeout=0.1)
    broker = socket.create_connection(("broker-1", 9092))
    metadata(broker, "\x1b[31m")
    config = struct.pack(">ib", 1, 4) + text("1") + struct.pack(">i", 1) + text("ssl.key.password") + text(SECRET)
    ask(broker, 33, 0, config + b"\1")
    time.sleep(2)
    fetch(broker, 0, session=99)
    for offset in range(3):
        fetch(broker, offset)
    for attempt in range(40):
        ask(broker, 23, 2, struct.pack(">i", 1) + text("orders") + struct.pack(">iiii", 1, 0, 9, 0))
        print("WARN validation failed, attempt", attempt, flush=True)
        metadata(broker)
        time.sleep(0.3)
    print("FAIL nothing arrives", flush=True)


def reconnects() -> None:
    """Asks until its connection is reset, tries five times to connect, and hangs."""
    broker = socket.create_connection(("broker-1", 9092))
    with contextlib.suppress(OSError):
        while True:
            metadata(broker)
            time.sleep(0.5)
    time.sleep(2)
    for _ in range(5):
        with contextlib.suppress(OSError):
            socket.create_connection(("broker-1", 9092))
    time.sleep(1000)


def relays(protocol: str, security: str = "") -> None:
    """Copies five orders in one transaction, with a record that needs several packets."""
    from confluent_kafka import Consumer, Producer

    config = {"bootstrap.servers": "kafka:9092"}
    if security:
        lines = Path(security, "client.conf").read_text().splitlines()
        config.update(dict(line.split("=", 1) for line in lines if "=" in line))
        Path("password").write_text(config["sasl.password"])
    reading = {"group.id": "relay", "group.protocol": protocol, "auto.offset.reset": "earliest"}
    reader = Consumer({**config, **reading, "enable.auto.commit": "false"})
    reader.subscribe(["orders"])
    writer = Producer({**config, "transactional.id": "copy", "linger.ms": "100"})
    writer.init_transactions()
    writer.begin_transaction()
    for _ in reader.consume(5, 30):
        writer.produce("invoices", b"invoice " * 2_500)
    writer.send_offsets_to_transaction(reader.position(reader.assignment()), reader.consumer_group_metadata())
    writer.commit_transaction()
    reader.close()


if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[2:])
