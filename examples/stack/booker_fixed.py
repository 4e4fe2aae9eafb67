"""Books each order in PostgreSQL, and tries again until that works."""

import logging
import os
import time
from contextlib import suppress
from functools import cache

import orders
import psycopg
from confluent_kafka import Consumer, KafkaError, KafkaException

log = logging.getLogger("booker")


@cache
def database() -> psycopg.Connection:
    return psycopg.connect(os.environ["DATABASE"], autocommit=True)


def book(order: dict[str, str]) -> None:
    while True:
        try:
            database().execute("insert into orders values (%(id)s, %(item)s) on conflict do nothing", order)
            return
        except psycopg.OperationalError:
            log.exception("cannot book order %s", order["id"])
            database.cache_clear()
            time.sleep(1)


consumer = Consumer(
    {
        "bootstrap.servers": os.environ["KAFKA"],
        "group.id": "booker",
        "auto.offset.reset": "earliest",
        "enable.auto.offset.store": False,
        "allow.auto.create.topics": True,
        # If the Metadata request before a join is lost, librdkafka joins only at the next refresh.
        "topic.metadata.refresh.interval.ms": 30_000,
    }
)
consumer.subscribe(["orders"])
while True:
    record = consumer.poll(1)
    if record is not None and not record.error():
        book(orders.decode(record.value() or b""))
        # This fails if the partition has gone to another member, which then reads the order again.
        with suppress(KafkaException):
            consumer.store_offsets(record)
    elif record is not None and (error := record.error()) and error.code() == KafkaError.NOT_COORDINATOR:
        # librdkafka does not retry such an OffsetFetch (its issue 5586), and would never read these partitions.
        consumer.unsubscribe()
        consumer.subscribe(["orders"])
