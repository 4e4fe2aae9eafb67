"""Transactions of confluent-kafka (librdkafka)."""

import time

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

import transactions
from trying import CLUSTER, expect

TIMEOUT = 30


def delivered(producer, topic, values, partition):
    for value in values:
        producer.produce(topic, value, partition=partition)
    expect(producer.flush(TIMEOUT), 0)


class Transactional:
    def __init__(self, transactional_id):
        self.producer = Producer({**CLUSTER, "transactional.id": transactional_id, "linger.ms": 1})
        self.producer.init_transactions(TIMEOUT)
        self.begin = self.producer.begin_transaction

    def send(self, topic, values, partition):
        delivered(self.producer, topic, values, partition)

    def commit(self):
        self.producer.commit_transaction(TIMEOUT)

    def abort(self):
        self.producer.abort_transaction(TIMEOUT)

    def offsets(self, member):
        positions = member.consumer.position(member.partitions)
        self.producer.send_offsets_to_transaction(positions, member.consumer.consumer_group_metadata(), TIMEOUT)


class Member:
    def __init__(self, group, topic):
        self.consumer = Consumer({
            **CLUSTER, "group.id": group, "auto.offset.reset": "earliest", "enable.auto.commit": False,
        })
        self.consumer.subscribe([topic])
        self.partitions = [TopicPartition(topic, partition) for partition in range(3)]
        self.close = self.consumer.close

    def take(self, count):
        return [self.consumer.poll(TIMEOUT).value() for _ in range(count)]

    def committed(self):
        return [max(it.offset, 0) for it in self.consumer.committed(self.partitions, TIMEOUT)]


class Client:
    fenced = KafkaException
    producer, member = Transactional, Member
    finds_coordinators = True
    admin = AdminClient(CLUSTER)

    def create(self, topic, replicas):
        for future in self.admin.create_topics([NewTopic(topic, 3, replicas)], request_timeout=TIMEOUT).values():
            future.result(TIMEOUT)
        for _ in range(2 * TIMEOUT):
            time.sleep(0.5)
            if partitions := self.admin.list_topics(topic, TIMEOUT).topics[topic].partitions:
                return {number: it.leader for number, it in partitions.items()}
        raise TimeoutError(f"no metadata of {topic}")

    def send(self, topic, values, partition):
        delivered(Producer(CLUSTER), topic, values, partition)

    def read(self, topic, committed):
        isolation = "read_committed" if committed else "read_uncommitted"
        consumer = Consumer({
            **CLUSTER, "group.id": topic, "isolation.level": isolation, "enable.partition.eof": True,
        })
        consumer.assign([TopicPartition(topic, partition, 0) for partition in range(3)])
        messages, ends = [], set()
        while len(ends) < 3:
            message = consumer.poll(TIMEOUT)
            if message is None:
                raise TimeoutError(f"{len(messages)} messages and {len(ends)} ends")
            if not message.error():
                messages.append(message)
            elif message.error().code() == KafkaError._PARTITION_EOF:
                ends.add(message.partition())
            else:
                raise KafkaException(message.error())
        consumer.close()
        return [it.value() for it in sorted(messages, key=lambda it: (it.partition(), it.offset()))]


def tried():
    transactions.tried(Client(), "confluent-kafka")


if __name__ == "__main__":
    tried()
