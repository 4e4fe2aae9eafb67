"""Books every order in SQLite, 20 at a time or once a second. An offset may be committed only after its booking."""

import contextlib
import os
import sqlite3
import time

from confluent_kafka import Consumer, KafkaError, KafkaException, TopicPartition

database = sqlite3.connect("ledger.db", timeout=60)
database.execute("create table if not exists booked (part, position, primary key (part, position))")
consumer = Consumer(
    {
        "bootstrap.servers": os.environ["BOOTSTRAP"],
        "group.id": "ledger",
        "auto.offset.reset": "earliest",
        "enable.auto.offset.store": False,
    }
)
consumer.subscribe(["orders"])
waiting: list[tuple[int, int]] = []
booked_at = time.monotonic()
while True:
    order = consumer.poll(0.25)
    if order is not None and not order.error():
        waiting.append((order.partition() or 0, order.offset() or 0))
    elif order is not None and (error := order.error()) and error.code() == KafkaError.NOT_COORDINATOR:
        # librdkafka does not retry such an OffsetFetch (its issue 5586), and would never read these partitions.
        consumer.unsubscribe()
        consumer.subscribe(["orders"])
    if len(waiting) >= 20 or (waiting and time.monotonic() - booked_at > 1):
        with database:
            database.executemany("insert or ignore into booked values (?, ?)", waiting)
        offsets = [TopicPartition("orders", part, last + 1) for part, last in dict(waiting).items()]
        # After a rebalance the next owner books these orders again, which does no harm.
        with contextlib.suppress(KafkaException):
            consumer.store_offsets(offsets=offsets)
        waiting, booked_at = [], time.monotonic()
