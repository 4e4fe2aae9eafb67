"""A correct program with one of three client libraries: it sends 100 numbers, and reads them back in a group.

usage: python client.py confluent-kafka|kafka-python|aiokafka
"""

import asyncio
import os
import sys
import time

BOOTSTRAP = os.environ["BOOTSTRAP"]
NUMBERS = [str(number).encode() for number in range(100)]


def with_confluent_kafka(missing: set[bytes]) -> None:
    from confluent_kafka import Consumer, Producer

    producer = Producer({"bootstrap.servers": BOOTSTRAP, "enable.idempotence": True})
    for number in NUMBERS:
        producer.produce("numbers", number, key=number)
        time.sleep(0.1)
    producer.flush()
    consumer = Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": "readers", "auto.offset.reset": "earliest"})
    consumer.subscribe(["numbers"])
    while missing:
        missing -= {record.value() for record in consumer.consume(100, 1)}
    consumer.close()


def with_kafka_python(missing: set[bytes]) -> None:
    from kafka import KafkaConsumer, KafkaProducer

    producer = KafkaProducer(bootstrap_servers=BOOTSTRAP, acks="all")
    for number in NUMBERS:
        producer.send("numbers", number, key=number)
        time.sleep(0.1)
    producer.close()
    consumer = KafkaConsumer("numbers", bootstrap_servers=BOOTSTRAP, group_id="readers", auto_offset_reset="earliest")
    while missing:
        missing.discard(next(consumer).value)
    consumer.close()


async def with_aiokafka(missing: set[bytes]) -> None:
    from aiokafka import AIOKafkaConsumer, AIOKafkaProducer

    servers = BOOTSTRAP.split(",")
    async with AIOKafkaProducer(bootstrap_servers=servers, enable_idempotence=True) as producer:
        for number in NUMBERS:
            await producer.send("numbers", number, key=number)
            await asyncio.sleep(0.1)
    consumer = AIOKafkaConsumer("numbers", bootstrap_servers=servers, group_id="readers", auto_offset_reset="earliest")
    async with consumer:
        while missing:
            missing.discard((await consumer.getone()).value)


match sys.argv[1]:
    case "confluent-kafka":
        with_confluent_kafka(set(NUMBERS))
    case "kafka-python":
        with_kafka_python(set(NUMBERS))
    case _:
        asyncio.run(with_aiokafka(set(NUMBERS)))
open("done", "w").close()
