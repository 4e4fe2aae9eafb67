"""Handles orders and rare refunds in the order of their timestamps. After an error it starts again."""

import signal
import tempfile
import time
from contextlib import closing

from confluent_kafka import Consumer, Producer, TopicPartition
from quixstreams import Application, message_context
from service import BOOTSTRAP, Service


class Merger(Application):  # type: ignore[misc]
    def stop(self, fail: bool = False) -> None:
        """The framework takes SIGTERM over, and calls this."""
        if not fail:
            service.stop()
        super().stop(fail)


def handle(_: bytes) -> None:
    record = message_context()
    if record.topic == "orders":
        service.note("handled", [f"{record.partition}/{record.offset}"])
    else:
        print("refunded in partition", record.partition)


def seed_refunds() -> None:
    """The scenario feeds only the orders, so this writes a refund to each empty partition."""
    producer = Producer({"bootstrap.servers": BOOTSTRAP})
    topic = producer.list_topics("refunds", timeout=30).topics["refunds"]
    if topic.error:
        raise LookupError(topic.error)
    with closing(Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": "app"})) as consumer:
        for partition in topic.partitions:
            if consumer.get_watermark_offsets(TopicPartition("refunds", partition), timeout=30) == (0, 0):
                producer.produce("refunds", "refund", partition=partition)
    producer.flush(30)


def merge(folder: str) -> None:
    app = Merger(
        BOOTSTRAP,
        consumer_group="app",
        auto_offset_reset="earliest",
        consumer_extra_config={"topic.metadata.refresh.interval.ms": 30_000},
        state_dir=folder,
        loglevel="DEBUG",
    )
    orders, refunds = (app.dataframe(app.topic(it, value_deserializer="bytes")) for it in ("orders", "refunds"))
    orders.concat(refunds).update(handle)
    if service.is_running:
        app.run()


service = Service()
while service.is_running:
    try:
        seed_refunds()
        with tempfile.TemporaryDirectory() as folder:
            merge(folder)
    except Exception as error:  # The errors of the framework and of its client have no narrower type in common.
        signal.signal(signal.SIGTERM, service.stop)
        print("starting again:", repr(error))
        time.sleep(1)
