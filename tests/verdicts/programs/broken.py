"""Ten programs, each broken in its own way."""

import itertools
import os
import time

from confluent_kafka import TopicPartition
from parts import book, consumer, main, producer, records, send


def misspells_the_host():
    send(producer(bootstrap_servers="kafak:9092"), range(50))


def forgets_to_subscribe():
    for order in records(consumer(None)):
        book(order)


def forgets_to_flush():
    writer = producer(linger_ms=5000)
    for number in range(50):
        writer.produce("orders", str(number))
    time.sleep(1)
    os._exit(0)


def sends_too_much():
    send(producer(message_max_bytes=5_000_000), ["x" * 2_000_000] * 2)


def never_commits_its_transaction():
    writer = producer(transactional_id="app", transaction_timeout_ms=10_000)
    writer.init_transactions()
    writer.begin_transaction()
    send(writer, range(50))


def stops_after_50():
    reader = consumer()
    book(*itertools.islice(records(reader), 50))
    reader.close()


def never_resumes_a_partition():
    reader = consumer()
    for nth, order in enumerate(records(reader)):
        book(order)
        if nth == 40:
            reader.pause([TopicPartition("orders", 1)])


def dies_of_a_poison_record():
    for order in records(consumer(enable_auto_commit=False)):
        int(order.value())


def restarts_at_the_end():
    for order in records(consumer(auto_offset_reset="latest", auto_commit_interval_ms=15_000)):
        book(order)


def commits_before_it_books():
    reader = consumer(enable_auto_commit=False)
    while True:
        if orders := reader.consume(1000, 0.1):
            reader.commit(asynchronous=False)
            time.sleep(4)
            book(*orders)


main(globals())
