"""Reads a whole topic, and compares results, for `verify`."""

import sys
from collections import Counter
from collections.abc import Iterable

from confluent_kafka import Consumer, KafkaError, TopicPartition

CONFIG = {"bootstrap.servers": "kafka:9092", "enable.auto.commit": False, "log_level": 0}


def read(topic: str) -> dict[str, str]:
    """The values by `PARTITION-OFFSET`."""
    consumer = Consumer(CONFIG | {"group.id": "verify", "enable.partition.eof": True})
    partitions = set(consumer.list_topics(topic, 30).topics[topic].partitions)
    consumer.assign([TopicPartition(topic, partition, 0) for partition in partitions])
    values = {}
    while partitions:
        record = consumer.poll()
        if not record.error():
            values[f"{record.partition()}-{record.offset()}"] = record.value().decode()
        elif record.error().code() == KafkaError._PARTITION_EOF:
            partitions.discard(record.partition())
    consumer.close()
    return values


def expect_same(expected: Iterable[str], found: Iterable[str]) -> None:
    """A duplicate is a surplus. Pass a set to allow duplicates."""
    wanted, got = Counter(expected), Counter(found)
    if not wanted:
        sys.exit("FAIL there is nothing to compare")
    for kind, items in [("missing", wanted - got), ("surplus", got - wanted)]:
        if items:
            sys.exit(f"FAIL {items.total()} {kind} of {wanted.total()}, such as {min(items)!r}")
    print(f"all {wanted.total()} are there")
