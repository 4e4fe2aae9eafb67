"""One program for each rule of the verdict."""

import itertools
import os
import time

from confluent_kafka import TopicPartition
from parts import book, consumer, main, producer, read_all, records, send


def writes(acks, value=None):
    send(producer(acks=acks), [value] * 150 if value else range(150), partition=0)


def freezes():
    """The library gives its records up, and the program never sends again."""
    send(producer(message_timeout_ms=2000), range(80), partition=0)
    time.sleep(1e6)


def books(topic="orders", servers="kafka:9092"):
    for order in records(consumer(topic, bootstrap_servers=servers)):
        book(order)


def hangs():
    reader = consumer(enable_auto_commit=False)
    reader.poll(60)
    time.sleep(1e6)


def batches():
    reader = consumer(enable_auto_commit=False)
    while True:
        if orders := reader.consume(10_000, 45):
            book(*orders)
            reader.commit(asynchronous=False)


def seeks(offset):
    """Goes to an offset once, and commits each record."""
    reader = consumer(enable_auto_commit=False)
    for nth, order in enumerate(records(reader)):
        reader.commit(order, asynchronous=False)
        if nth == 60:
            place = TopicPartition("orders", order.partition(), int(offset))
            reader.pause([place])
            time.sleep(10)
            reader.resume([place])
            reader.seek(place)


def commits_slowly():
    writer = producer(transactional_id="app")
    writer.init_transactions()
    for number in range(3):
        writer.begin_transaction()
        send(writer, [number])
        time.sleep(6)
        writer.commit_transaction()


def keeps_state_in_a_topic():
    """Reads its own topic once and without a group, as Kafka Connect and Kafka Streams do."""
    send(producer(), range(5), "invoices")
    read_all("invoices")
    send(producer(), range(5), "invoices")
    books()


def asks_once():
    writer = producer()
    writer.list_topics("new", timeout=5)
    time.sleep(0.3)
    assert "new" in writer.list_topics(timeout=5).topics


def beats():
    send(producer(), itertools.count(), "invoices", pause=2, key="alive")


def syncs(times):
    with open("checkpoint", "w") as file:
        for _ in range(int(times)):
            print("x", file=file, flush=True)
            os.fsync(file)
            time.sleep(3)
    open("done", "w").close()


main(globals())
