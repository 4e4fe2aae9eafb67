"""Writes an invoice for each order, in transactions. After an error of Kafka it starts new clients.

aiokafka does not fence by the group's generation (KIP-447), so several instances may write an invoice twice.
"""

import asyncio

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from aiokafka.errors import KafkaError
from service import BOOTSTRAP, HOST, Service


async def relay(service: Service) -> None:
    producer = AIOKafkaProducer(bootstrap_servers=BOOTSTRAP, transactional_id=HOST)
    consumer = AIOKafkaConsumer(
        "orders",
        bootstrap_servers=BOOTSTRAP,
        group_id="app",
        auto_offset_reset="earliest",
        enable_auto_commit=False,
        isolation_level="read_committed",
        metadata_max_age_ms=30_000,
    )
    try:
        await producer.start()
        await consumer.start()
        while service.is_running:
            batches = await consumer.getmany(timeout_ms=1000)
            if not batches:
                continue
            async with producer.transaction():
                names = [f"{it.partition}/{it.offset}" for orders in batches.values() for it in orders]
                await asyncio.gather(*[await producer.send("invoices", name.encode()) for name in names])
                offsets = {partition: orders[-1].offset + 1 for partition, orders in batches.items()}
                await producer.send_offsets_to_transaction(offsets, "app")
            await asyncio.sleep(0.5)
    finally:
        # A failed client may never finish its last request.
        await asyncio.wait([asyncio.create_task(it.stop()) for it in (consumer, producer)], timeout=10)


async def main() -> None:
    service = Service()
    while service.is_running:
        try:
            await relay(service)
        except KafkaError as error:
            # The library also wraps programming errors.
            if not isinstance(error.__cause__, KafkaError | OSError | EOFError | None):
                raise
            print("starting again:", repr(error))
            await asyncio.sleep(1)


asyncio.run(main())
