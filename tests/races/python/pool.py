"""A consumer with four workers, and three races. The argument `fixed` removes them."""

import contextlib
import itertools
import os
import sys
import threading
import uuid
from concurrent.futures import ThreadPoolExecutor

from confluent_kafka import Consumer

FIXED = "fixed" in sys.argv


class Counter:
    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.value = 0

    def get(self) -> int:
        with self.lock:
            return self.value

    def set(self, value: int) -> None:
        with self.lock:
            self.value = value


journal = os.open(f"journal-{uuid.uuid4()}", os.O_WRONLY | os.O_CREAT | os.O_APPEND)
lock = threading.Lock() if FIXED else contextlib.nullcontext()
latest: dict[int, int] = {}
welcomed: set[int] = set()
invoices = Counter()


def handle(order: int) -> None:
    customer = order // 2
    with lock:
        if not FIXED or order > latest.get(customer, -1):
            latest[customer] = order
            os.write(journal, b"latest %d %d .\n" % (customer, order))
        if customer not in welcomed:
            os.write(journal, b"welcome %d .\n" % customer)
            welcomed.add(customer)
        invoice = invoices.get() + 1
        invoices.set(invoice)
        os.write(journal, b"invoice %d .\n" % invoice)


consumer = Consumer({"bootstrap.servers": os.environ["BOOTSTRAP"], "group.id": "pool", "auto.offset.reset": "earliest"})
consumer.subscribe(["orders"])
workers = ThreadPoolExecutor(4)
orders = itertools.count()
while True:
    record = consumer.poll(1)
    if record is not None and not record.error():
        workers.submit(handle, next(orders))
    elif record is not None:
        # librdkafka does not retry a failed OffsetFetch.
        consumer.unsubscribe()
        consumer.subscribe(["orders"])
