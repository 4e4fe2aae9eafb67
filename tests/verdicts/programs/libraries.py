"""Programs with aiokafka."""

import asyncio
import socket
import struct
import time

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from aiokafka.record.default_records import DefaultRecordBatchBuilder
from parts import main


def reuses_a_sequence():
    """Sends two different batches with the same sequence number, as franz-go 1.17.1 can. One broker is the leader."""
    for value in (b"first", b"second"):
        builder = DefaultRecordBatchBuilder(2, 0, False, 7, 0, 0, 1000)
        builder.append(0, None, None, value, [])
        batch = bytes(builder.build())
        produce = struct.pack(">hhihhhiih6siii", 0, 3, 1, -1, -1, -1, 5000, 1, 6, b"orders", 1, 0, len(batch)) + batch
        for broker in range(1, 4):
            with socket.create_connection((f"broker-{broker}", 9092)) as connection:
                connection.sendall(struct.pack(">i", len(produce)) + produce)
                if connection.recv(1000)[28:30] == b"\0\0":
                    break
        time.sleep(1)


async def relay():
    writer = AIOKafkaProducer(bootstrap_servers="kafka:9092", transactional_id="app")
    reader = AIOKafkaConsumer("orders", bootstrap_servers="kafka:9092", auto_offset_reset="earliest")
    async with writer, reader:
        async for order in reader:
            async with writer.transaction():
                await writer.send("invoices", order.value)


def keeps_a_dead_coordinator():
    asyncio.run(relay())


main(globals())
