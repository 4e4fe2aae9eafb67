"""A correct program with one of three client libraries: it sends 100 numbers, and reads them in a group meanwhile.

usage: python client.py confluent-kafka|kafka-python|aiokafka
"""

import asyncio
import os
import ssl
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path

BOOTSTRAP = os.environ["BOOTSTRAP"]
SECURITY = os.environ.get("SECURITY")
SHARES = "SHARES" in os.environ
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


def security() -> dict[str, object]:
    """The settings for TLS and SASL, as kafka-python and aiokafka name them."""
    if not SECURITY:
        return {}
    context = ssl.create_default_context(cafile=f"{SECURITY}/ca.pem")
    if "SASL_USER" not in os.environ:
        context.load_cert_chain(f"{SECURITY}/client.pem")
        return {"security_protocol": "SSL", "ssl_context": context}
    return {
        "security_protocol": "SASL_SSL",
        "ssl_context": context,
        "sasl_mechanism": "SCRAM-SHA-512",
        "sasl_plain_username": os.environ["SASL_USER"],
        "sasl_plain_password": os.environ["SASL_PASSWORD"],
    }


def with_confluent_kafka() -> None:
    from confluent_kafka import Consumer, Producer, ShareConsumer

    settings = {"bootstrap.servers": BOOTSTRAP}
    if SECURITY:
        for line in Path(SECURITY, "client.conf").read_text().splitlines():
            key, value = line.split("=", 1)
            settings[key] = value

    def send() -> None:
        producer = Producer({**settings, "enable.idempotence": True})
        for number in NUMBERS:
            producer.produce("numbers", number, key=number)
            time.sleep(PAUSE)
        producer.flush()

    sender = beside(send)
    settings = {**settings, "group.id": "readers"}
    consumer = ShareConsumer(settings) if SHARES else Consumer({**settings, "auto.offset.reset": "earliest"})
    consumer.subscribe(["numbers"])
    while missing:
        for record in consumer.poll(1) if SHARES else [consumer.poll(1)]:
            if record is not None and record.error() is None:
                read(record.partition(), record.offset(), record.value())
    consumer.close()
    sender.join()


def with_kafka_python() -> None:
    from kafka import KafkaConsumer, KafkaProducer

    settings = {"bootstrap_servers": BOOTSTRAP, **security()}

    def send() -> None:
        producer = KafkaProducer(**settings, acks="all", enable_idempotence=True)
        for number in NUMBERS:
            producer.send("numbers", number, key=number)
            time.sleep(PAUSE)
        producer.close()

    sender = beside(send)
    consumer = KafkaConsumer("numbers", **settings, group_id="readers", auto_offset_reset="earliest")
    while missing:
        record = next(consumer)
        read(record.partition, record.offset, record.value)
    consumer.close()
    sender.join()


async def with_aiokafka() -> None:
    from aiokafka import AIOKafkaConsumer, AIOKafkaProducer

    settings = {"bootstrap_servers": BOOTSTRAP.split(","), **security()}

    async def send() -> None:
        async with AIOKafkaProducer(**settings, enable_idempotence=True) as producer:
            for number in NUMBERS:
                await producer.send("numbers", number, key=number)
                await asyncio.sleep(PAUSE)

    async def receive() -> None:
        async with AIOKafkaConsumer(
            "numbers", **settings, group_id="readers", auto_offset_reset="earliest"
        ) as consumer:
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
