"""Each order is the retained message of a topic."""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from queue import Queue

from paho.mqtt.client import CallbackAPIVersion, Client


@contextmanager
def connect() -> Iterator[Client]:
    client = Client(CallbackAPIVersion.VERSION2, reconnect_on_failure=False)
    client.connect(os.environ["SERVER"])
    client.loop_start()
    try:
        yield client
    finally:
        client.disconnect()
        client.loop_stop()


def book(order: str) -> None:
    with connect() as client:
        message = client.publish(f"orders/{order}", order, qos=1, retain=True)
        message.wait_for_publish(5)
        if not message.is_published():
            raise TimeoutError("no PUBACK")


def booked() -> list[str]:
    """The message `end` queues behind the retained messages."""
    payloads: Queue[str] = Queue()
    with connect() as client:
        client.on_message = lambda _client, _data, message: payloads.put(message.payload.decode())
        client.subscribe("orders/#")
        client.publish("orders/end", "end")
        return list(iter(lambda: payloads.get(timeout=5), "end"))
