"""confluent-kafka (librdkafka) reads from the follower in its rack (KIP-392). Each broker has a rack of its own."""

import json
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from trying import CLUSTER, expect, kill, topic

TIMEOUT = 60
LEADER, FOLLOWER = 1, 3
RECORDS, SIZE = 100, 10_000


def until_all_are_in_sync(name: str) -> None:
    end = time.monotonic() + TIMEOUT
    while time.monotonic() < end:
        found = AdminClient(CLUSTER).list_topics(name, TIMEOUT).topics[name].partitions
        if found and len(found[0].isrs) == 3:
            return
        time.sleep(0.2)
    raise TimeoutError("a replica is not in sync")


def reads_from_a_follower() -> None:
    """Old and new records come from the follower. When it is killed, the consumer goes on without a gap."""
    name, admin = topic("confluent-kafka-racks"), AdminClient(CLUSTER)
    admin.create_topics([NewTopic(name, 1, replica_assignment=[[LEADER, 2, FOLLOWER]])])[name].result(TIMEOUT)
    until_all_are_in_sync(name)
    producer = Producer({**CLUSTER, "enable.idempotence": True})
    received: dict[int, int] = {}

    def count(statistics: str) -> None:
        received.update({it["nodeid"]: it["rxbytes"] for it in json.loads(statistics)["brokers"].values()})

    consumer = Consumer(
        {
            **CLUSTER,
            "group.id": name,
            "enable.auto.commit": False,
            "client.rack": f"rack-of-broker-{FOLLOWER}",
            "statistics.interval.ms": 100,
            "stats_cb": count,
        }
    )

    def write_and_read(first: int) -> None:
        for _ in range(RECORDS):
            producer.produce(name, bytes(SIZE))
        expect(producer.flush(TIMEOUT), 0)
        if not consumer.assignment():
            consumer.assign([TopicPartition(name, 0, 0)])
        messages = consumer.consume(RECORDS, TIMEOUT)
        for error in filter(None, (message.error() for message in messages)):
            raise KafkaException(error)
        expect([message.offset() for message in messages], list(range(first, first + RECORDS)))

    write_and_read(0)
    write_and_read(RECORDS)
    end = time.monotonic() + TIMEOUT
    while sum(received.values()) < 2 * RECORDS * SIZE and time.monotonic() < end:
        consumer.poll(0.1)
    expect([broker for broker, size in received.items() if size > RECORDS * SIZE / 2], [FOLLOWER])
    killing = kill(FOLLOWER)
    time.sleep(0.3)
    write_and_read(2 * RECORDS)
    consumer.close()
    killing.wait()
    until_all_are_in_sync(name)
