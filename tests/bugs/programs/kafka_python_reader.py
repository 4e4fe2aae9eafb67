"""Handles each order before the next poll, which may commit it."""

import logging
import time

from kafka import KafkaConsumer
from kafka.errors import KafkaError
from kafka.structs import OffsetAndMetadata, TopicPartition
from service import BOOTSTRAP, Service


def on_commit(offsets: dict[TopicPartition, OffsetAndMetadata], result: object) -> None:
    if not isinstance(result, Exception):
        service.note("committed", [it.partition for it, position in offsets.items() if position.offset > 0])


logging.basicConfig(level=logging.INFO)
service = Service()
consumer = None
while service.is_running:
    try:
        consumer = consumer or KafkaConsumer(
            "orders",
            bootstrap_servers=BOOTSTRAP,
            group_id="app",
            auto_offset_reset="earliest",
            metadata_max_age_ms=30_000,
            default_offset_commit_callback=on_commit,
        )
        for orders in consumer.poll(timeout_ms=1000).values():
            service.note("handled", [f"{it.partition}/{it.offset}" for it in orders])
    except KafkaError as error:
        print("poll:", repr(error))
        time.sleep(1)
try:
    if consumer:
        consumer.close()
except KafkaError as error:
    print("close:", repr(error))
