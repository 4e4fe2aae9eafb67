"""Transactions of kafka-python."""

import time

from kafka import KafkaAdminClient, KafkaConsumer, KafkaProducer, OffsetAndMetadata, TopicPartition
from kafka.admin import NewTopic
from kafka.errors import InvalidProducerEpochError, ProducerFencedError

import transactions
from trying import BOOTSTRAP, SECURITY

CLUSTER = {"bootstrap_servers": BOOTSTRAP.split(","), **SECURITY}
TIMEOUT = 30


def delivered(producer, topic, values, partition):
    futures = [producer.send(topic, value, partition=partition) for value in values]
    producer.flush(TIMEOUT)
    for future in futures:
        future.get(TIMEOUT)


def polled(consumer, done):
    """Polls until it is done, and returns the values by partition."""
    messages, end = [], time.monotonic() + TIMEOUT
    while not done(len(messages)):
        if time.monotonic() > end:
            raise TimeoutError(f"{len(messages)} messages")
        messages += sum(consumer.poll(100).values(), [])
    return [it.value for it in sorted(messages, key=lambda it: (it.partition, it.offset))]


class Transactional:
    def __init__(self, transactional_id):
        self.producer = KafkaProducer(**CLUSTER, transactional_id=transactional_id)
        self.producer.init_transactions()
        self.begin, self.commit = self.producer.begin_transaction, self.producer.commit_transaction
        self.abort = self.producer.abort_transaction

    def send(self, topic, values, partition):
        delivered(self.producer, topic, values, partition)

    def offsets(self, member):
        positions = {it: OffsetAndMetadata(member.consumer.position(it), "", -1) for it in member.partitions}
        self.producer.send_offsets_to_transaction(positions, member.consumer.group_metadata())


class Member:
    def __init__(self, group, topic):
        self.consumer = KafkaConsumer(
            topic, **CLUSTER, group_id=group, auto_offset_reset="earliest", enable_auto_commit=False,
        )
        self.partitions = [TopicPartition(topic, partition) for partition in range(3)]
        self.close = self.consumer.close

    def take(self, count):
        return polled(self.consumer, lambda have: have >= count)

    def committed(self):
        return [self.consumer.committed(it) or 0 for it in self.partitions]


class Client:
    fenced = (ProducerFencedError, InvalidProducerEpochError)
    producer, member = Transactional, Member
    # A request for a coordinator that refuses connections is lost, and the producer waits for its answer forever.
    finds_coordinators = False

    def create(self, topic, replicas):
        admin = KafkaAdminClient(**CLUSTER)
        admin.create_topics([NewTopic(name=topic, num_partitions=3, replication_factor=replicas)])
        time.sleep(0.5)
        (found,) = admin.describe_topics([topic])
        admin.close()
        return {it["partition_index"]: it["leader_id"] for it in found["partitions"]}

    def send(self, topic, values, partition):
        producer = KafkaProducer(**CLUSTER)
        delivered(producer, topic, values, partition)
        producer.close()

    def read(self, topic, committed):
        isolation = "read_committed" if committed else "read_uncommitted"
        consumer = KafkaConsumer(**CLUSTER, group_id=None, isolation_level=isolation)
        partitions = [TopicPartition(topic, partition) for partition in range(3)]
        consumer.assign(partitions)
        consumer.seek_to_beginning()
        ends = consumer.end_offsets(partitions)
        values = polled(consumer, lambda _: all(consumer.position(it) >= end for it, end in ends.items()))
        consumer.close()
        return values


def tried():
    transactions.tried(Client(), "kafka-python")


if __name__ == "__main__":
    tried()
