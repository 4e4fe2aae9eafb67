"""Transactions of aiokafka. It works in an event loop of its own, in another thread."""

import asyncio
import threading

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition
from aiokafka.admin import AIOKafkaAdminClient, NewTopic
from aiokafka.errors import InvalidProducerEpoch, ProducerFenced

import transactions
from trying import BOOTSTRAP, SECURITY

TIMEOUT = 30
loop = asyncio.new_event_loop()


def wait(what):
    return asyncio.run_coroutine_threadsafe(asyncio.wait_for(what, TIMEOUT), loop).result()


async def started(made, *arguments, **settings):
    it = made(*arguments, bootstrap_servers=BOOTSTRAP, **SECURITY, **settings)
    await it.start()
    return it


async def delivered(producer, topic, values, partition):
    for future in [await producer.send(topic, value, partition=partition) for value in values]:
        await future


async def polled(consumer, done):
    """Polls until it is done, and returns the values by partition."""
    messages = []
    while not await done(len(messages)):
        messages += sum((await consumer.getmany(timeout_ms=100)).values(), [])
    return [it.value for it in sorted(messages, key=lambda it: (it.partition, it.offset))]


class Transactional:
    made = []

    def __init__(self, transactional_id):
        self.producer = wait(started(AIOKafkaProducer, transactional_id=transactional_id))
        self.made.append(self.producer)

    def begin(self):
        wait(self.producer.begin_transaction())

    def commit(self):
        wait(self.producer.commit_transaction())

    def abort(self):
        wait(self.producer.abort_transaction())

    def send(self, topic, values, partition):
        wait(delivered(self.producer, topic, values, partition))

    def offsets(self, member):
        async def add():
            positions = {it: await member.consumer.position(it) for it in member.partitions}
            await self.producer.send_offsets_to_transaction(positions, member.group)

        wait(add())


class Member:
    def __init__(self, group, topic):
        self.group = group
        self.consumer = wait(started(AIOKafkaConsumer, topic, group_id=group, auto_offset_reset="earliest", enable_auto_commit=False))
        self.partitions = [TopicPartition(topic, partition) for partition in range(3)]

    def take(self, count):
        async def enough(have):
            return have >= count

        return wait(polled(self.consumer, enough))

    def committed(self):
        return [wait(self.consumer.committed(it)) or 0 for it in self.partitions]

    def close(self):
        wait(self.consumer.stop())


class Client:
    fenced = (ProducerFenced, InvalidProducerEpoch)
    producer, member = Transactional, Member
    finds_coordinators = True

    def create(self, topic, replicas):
        async def leaders():
            admin = await started(AIOKafkaAdminClient)
            await admin.create_topics([NewTopic(topic, 3, replicas)])
            await asyncio.sleep(0.5)
            (found,) = await admin.describe_topics([topic])
            await admin.close()
            return {it["partition"]: it["leader"] for it in found["partitions"]}

        return wait(leaders())

    def send(self, topic, values, partition):
        async def plain():
            async with await started(AIOKafkaProducer) as producer:
                await delivered(producer, topic, values, partition)

        wait(plain())

    def read(self, topic, committed):
        async def all_of():
            isolation = "read_committed" if committed else "read_uncommitted"
            consumer = await started(AIOKafkaConsumer, group_id=None, isolation_level=isolation)
            partitions = [TopicPartition(topic, partition) for partition in range(3)]
            consumer.assign(partitions)
            await consumer.seek_to_beginning()
            ends = await consumer.end_offsets(partitions)

            async def at_the_end(_):
                return all([await consumer.position(it) >= end for it, end in ends.items()])

            values = await polled(consumer, at_the_end)
            await consumer.stop()
            return values

        return wait(all_of())


def tried():
    threading.Thread(target=loop.run_forever, daemon=True).start()
    transactions.tried(Client(), "aiokafka")
    for producer in Transactional.made:
        wait(producer.stop())


if __name__ == "__main__":
    tried()
