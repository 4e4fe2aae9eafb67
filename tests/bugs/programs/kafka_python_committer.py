"""Handles the orders of each poll, and then commits them. A listener logs its rebalances."""

import logging
import time
from collections.abc import Collection

from kafka import ConsumerRebalanceListener, KafkaConsumer, TopicPartition
from kafka.errors import KafkaError
from service import BOOTSTRAP, Service


class Listener(ConsumerRebalanceListener):  # type: ignore[misc]
    def on_partitions_revoked(self, revoked: Collection[TopicPartition]) -> None:
        logging.info("revoked: %s", sorted(it.partition for it in revoked))

    def on_partitions_assigned(self, assigned: Collection[TopicPartition]) -> None:
        logging.info("assigned: %s", sorted(it.partition for it in assigned))


logging.basicConfig(level=logging.INFO)
service = Service()
consumer = None
while service.is_running:
    try:
        if consumer is None:
            consumer = KafkaConsumer(
                bootstrap_servers=BOOTSTRAP,
                group_id="app",
                auto_offset_reset="earliest",
                enable_auto_commit=False,
                metadata_max_age_ms=30_000,
            )
            consumer.subscribe(["orders"], listener=Listener())
        if batches := consumer.poll(timeout_ms=1000):
            service.note("handled", [f"{it.partition}/{it.offset}" for orders in batches.values() for it in orders])
            consumer.commit()
    except KafkaError as error:
        print("trying again:", repr(error))
        time.sleep(1)
try:
    if consumer:
        consumer.close()
except KafkaError as error:
    print("close:", repr(error))
