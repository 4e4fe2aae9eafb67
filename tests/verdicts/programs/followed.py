"""Programs that lose, repeat, delete or abort records of orders-0. `python followed.py NAME` runs one."""

import os
import socket
import struct
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient

CLUSTER = {"bootstrap.servers": "kafka:9092", "log_level": "0"}


def consumer() -> Consumer:
    settings = {"group.id": "ledger", "auto.offset.reset": "earliest", "enable.auto.commit": "false"}
    return Consumer({**CLUSTER, **settings, "session.timeout.ms": "6000"})


def offsets(reader: Consumer) -> Iterator[int]:
    reader.subscribe(["orders"])
    while True:
        record = reader.poll(1)
        if record is not None and not record.error():
            yield record.offset() or 0


def commit(reader: Consumer, offset: int) -> None:
    reader.commit(offsets=[TopicPartition("orders", 0, offset)], asynchronous=False)


def die_once(offset: int) -> None:
    if offset == 3 and not Path("died").exists():
        Path("died").touch()
        os._exit(7)


def commits_first() -> None:
    for offset in offsets(reader := consumer()):
        commit(reader, offset + 1)
        die_once(offset)


def commits_last() -> None:
    for offset in offsets(reader := consumer()):
        die_once(offset)
        commit(reader, offset + 1)


def purges() -> None:
    time.sleep(3)
    admin = AdminClient(dict(CLUSTER))
    for future in admin.delete_records([TopicPartition("orders", 0, 5)]).values():
        future.result()
    commits_last()


def aborts() -> None:
    writer = Producer({**CLUSTER, "transactional.id": "shop"})
    writer.init_transactions()
    for end in (writer.commit_transaction, writer.abort_transaction):
        writer.begin_transaction()
        for value in ("one", "two"):
            writer.produce("orders", value)
        writer.flush()
        end()


def reuses_a_sequence() -> None:
    from aiokafka.record.default_records import DefaultRecordBatchBuilder

    cluster = AdminClient(dict(CLUSTER)).list_topics("orders")
    leader = cluster.brokers[cluster.topics["orders"].partitions[0].leader]
    with socket.create_connection((leader.host, leader.port)) as connection:
        for sequence, value in [(0, b"a"), (0, b"a"), (1, b"b"), (1, b"c")]:
            builder = DefaultRecordBatchBuilder(2, 0, False, 77, 0, sequence, 1000)
            builder.append(0, None, None, value, [])
            batch = builder.build()
            # Produce v3 with acks=all and one partition.
            head = struct.pack(">hhihhhiih6siii", 0, 3, 1, -1, -1, -1, 5000, 1, 6, b"orders", 1, 0, len(batch))
            connection.sendall(struct.pack(">i", len(head) + len(batch)) + head + batch)
            connection.recv(1000)


if __name__ == "__main__":
    globals()[sys.argv[1]]()
