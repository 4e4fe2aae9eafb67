"""Orders in a stream with file storage."""

import asyncio
import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

from nats.aio.client import Client


@asynccontextmanager
async def connect() -> AsyncIterator[Any]:
    client = Client()
    await client.connect(f"nats://{os.environ['SERVER']}:4222", allow_reconnect=False)
    async with client:
        yield client.jetstream()


async def publish(order: str) -> None:
    async with connect() as jetstream:
        await jetstream.add_stream(name="orders")
        await jetstream.publish("orders", order.encode())


async def read() -> list[str]:
    async with connect() as jetstream:
        count = (await jetstream.stream_info("orders")).state.messages
        consumer = await jetstream.subscribe("orders", ordered_consumer=True)
        return [(await consumer.next_msg(5)).data.decode() for _ in range(count)]


def book(order: str) -> None:
    asyncio.run(publish(order))


def booked() -> list[str]:
    return asyncio.run(read())
