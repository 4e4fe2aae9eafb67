"""A correct program with one of three client libraries: it sends 100 numbers, and reads them in a group meanwhile.

usage: python client.py confluent-kafka|kafka-python|aiokafka
"""

import asyncio
import os
import sys
import threading
import time
from collections.abc import Callable

BOOTSTRAP = os.environ["BOOTSTRAP"]
NUMBERS = [str(number).encode() for number in range(100)]
PAUSE = 0.15
missing = set(NUMBERS)
log = open("read", "a", buffering=1)  # noqa: SIM115 (open as long as the process runs)


def read(partition: int | None, offset: int | None, value: bytes | None) -> None:
    assert value is not None
    print(partition, offset, value.decode(), file=log)
    missing.discard(value)


def beside(send: Callable[[], None]) -> threading.Thread:
    sender = threading.Thread(target=send)
    sender.start()
    return sender


def with_confluent_kafka() -> None:
    from confluent_kafka import Consumer, Producer

    def send() -> None:
        producer = Producer({"bootstrap.servers": BOOTSTRAP, "enable.idempotence": True})
        for number in NUMBERS:
            producer.produce("numbers", number, key=number)
            time.sleep(PAUSE)
        producer.flush()

    sender = beside(send)
    consumer = Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": "readers", "auto.offset.reset": "earliest"})
    consumer.subscribe(["numbers"])
    while missing:
        record = consumer.poll(1)
        if record is not None and record.error() is None:
            read(record.partition(), record.offset(), record.value())
    consumer.close()
    sender.join()


def with_kafka_python() -> None:
    from kafka import KafkaConsumer, KafkaProducer

    def send() -> None:
        producer = KafkaProducer(bootstrap_servers=BOOTSTRAP, acks="all", enable_idempotence=True)
        for number in NUMBERS:
            producer.send("numbers", number, key=number)
            time.sleep(PAUSE)
        producer.close()

    sender = beside(send)
    consumer = KafkaConsumer("numbers", bootstrap_servers=BOOTSTRAP, group_id="readers", auto_offset_reset="earliest")
    while missing:
        record = next(consumer)
        read(record.partition, record.offset, record.value)
    consumer.close()
    sender.join()


async def with_aiokafka() -> None:
    from aiokafka import AIOKafkaConsumer, AIOKafkaProducer

    servers = BOOTSTRAP.split(",")

    async def send() -> None:
        async with AIOKafkaProducer(bootstrap_servers=servers, enable_idempotence=True) as producer:
            for number in NUMBERS:
                await producer.send("numbers", number, key=number)
                await asyncio.sleep(PAUSE)

    async def receive() -> None:
        settings = {"bootstrap_servers": servers, "group_id": "readers", "auto_offset_reset": "earliest"}
        async with AIOKafkaConsumer("numbers", **settings) as consumer:
            while missing:
                record = await consumer.getone()
                read(record.partition, record.offset, record.value)

    await asyncio.gather(send(), receive())


match sys.argv[1]:
    case "confluent-kafka":
        with_confluent_kafka()
    case "kafka-python":
        with_kafka_python()
    case _:
        asyncio.run(with_aiokafka())
open("done", "w").close()
