"""A consumer that notes each assignment and each order."""

from pathlib import Path

from confluent_kafka import Consumer


def note(file: str) -> None:
    with Path(file).open("a") as it:
        it.write("one\n")


consumer = Consumer(
    {
        "bootstrap.servers": "kafka:9092",
        "group.id": "app",
        "auto.offset.reset": "earliest",
        "session.timeout.ms": 6000,
        "max.poll.interval.ms": 6000,
    }
)
consumer.subscribe(["orders"], on_assign=lambda *_: note("assignments"))
while True:
    order = consumer.poll(1)
    if order is not None and not order.error():
        offset = order.offset()
        note("orders")  # breakpoint
