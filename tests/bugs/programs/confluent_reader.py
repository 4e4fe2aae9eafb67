"""Handles each order at least once. Arguments are further configs, as KEY=VALUE."""

import sys

from confluent_kafka import Consumer, KafkaError, KafkaException, TopicPartition
from service import BOOTSTRAP, Service


def on_commit(error: KafkaError | None, partitions: list[TopicPartition]) -> None:
    if error is None:
        service.note("committed", [it.partition for it in partitions if it.error is None and it.offset > 0])


service = Service()
configs = {
    "bootstrap.servers": BOOTSTRAP,
    "group.id": "app",
    "auto.offset.reset": "earliest",
    "enable.auto.offset.store": False,
    "topic.metadata.refresh.interval.ms": 30_000,
    "on_commit": on_commit,
    **dict(it.split("=") for it in sys.argv[1:]),
}
consumer = Consumer(configs)
consumer.subscribe(["orders"], on_lost=lambda _, partitions: print("partitions lost:", len(partitions)))
while service.is_running:
    order = consumer.poll(1)
    if order is None:
        continue
    if error := order.error():
        if error.fatal() or error.code() == KafkaError._FATAL:
            raise KafkaException(error)
        print("poll:", error)
        continue
    service.note("handled", [f"{order.partition()}/{order.offset()}"])
    try:
        consumer.store_offsets(order)
        if configs.get("enable.auto.commit") == "false":
            consumer.commit(asynchronous=False)
    except KafkaException as rejected:
        print("not committed:", rejected)
print("closing the consumer", flush=True)
consumer.close()
