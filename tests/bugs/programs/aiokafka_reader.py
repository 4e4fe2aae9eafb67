"""Handles each order before it yields to the task that commits. After an error it starts a new consumer."""

import asyncio

from aiokafka import AIOKafkaConsumer
from aiokafka.errors import KafkaError
from service import BOOTSTRAP, Service


async def consume(service: Service) -> None:
    consumer = AIOKafkaConsumer(
        "orders", bootstrap_servers=BOOTSTRAP, group_id="app", auto_offset_reset="earliest", metadata_max_age_ms=30_000
    )
    try:
        await consumer.start()
        while service.is_running:
            for orders in (await consumer.getmany(timeout_ms=1000)).values():
                service.note("handled", [f"{it.partition}/{it.offset}" for it in orders])
    finally:
        await consumer.stop()


async def main() -> None:
    service = Service()
    while service.is_running:
        try:
            await consume(service)
        except KafkaError as error:
            print("starting again:", repr(error))
            await asyncio.sleep(1)


asyncio.run(main())
