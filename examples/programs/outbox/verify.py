"""Fails unless every order in the database has its event in the topic."""

import os

from confluent_kafka import Consumer, TopicPartition
from shared import connect

consumer = Consumer({"bootstrap.servers": os.environ["BOOTSTRAP"], "group.id": "verify", "enable.auto.commit": False})
consumer.assign([TopicPartition("orders", part, 0) for part in range(3)])
published = {int(event.value() or b"") for event in consumer.consume(100_000, 5) if not event.error()}
stored = {order for (order,) in connect().execute("select id from orders")}
if not stored:
    raise SystemExit("FAIL no order is stored")
if missing := sorted(stored - published):
    raise SystemExit(f"FAIL {len(missing)} orders have no event: the first is {missing[0]}")
