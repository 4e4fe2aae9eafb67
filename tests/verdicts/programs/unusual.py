"""Ten programs that are correct, each unusual in its own way."""

import time

from confluent_kafka import TopicPartition
from parts import book, consumer, main, producer, records, send

ALL = [TopicPartition("orders", partition) for partition in range(3)]


def books(reader):
    for order in records(reader):
        book(order)


def starts_after_a_minute():
    time.sleep(60)
    books(consumer())


def assigns_its_partitions():
    reader = consumer(None)
    reader.assign(ALL)
    books(reader)


def has_no_group():
    reader = consumer(None, enable_auto_commit=False)
    reader.assign([TopicPartition("orders", it.partition, 0) for it in ALL])
    books(reader)


def never_commits():
    books(consumer(enable_auto_commit=False))


def connects_every_40_seconds():
    while True:
        reader = consumer()
        book(*reader.consume(1000, 6))
        reader.close()
        time.sleep(40)


def needs_half_a_second_a_record():
    for order in records(consumer()):
        time.sleep(0.5)
        book(order)


def subscribes_to_a_pattern():
    it = consumer(None, group_protocol="consumer", session_timeout_ms=None)
    it.subscribe(["^ord.*"])
    books(it)


def relays_exactly_once():
    reader, writer = consumer(enable_auto_commit=False), producer(transactional_id="app")
    writer.init_transactions()
    while True:
        if orders := reader.consume(1000, 2):
            writer.begin_transaction()
            send(writer, [it.offset() for it in orders], "invoices", pause=0)
            book(*orders)
            writer.send_offsets_to_transaction(reader.position(ALL), reader.consumer_group_metadata())
            writer.commit_transaction()


def lingers_for_45_seconds():
    writer = producer(linger_ms=45_000, compression_type="zstd")
    for number in range(50):
        writer.produce("orders", str(number))
    time.sleep(1e6)


def sends_equal_tombstones_and_aborts_half():
    writer = producer(transactional_id="app")
    writer.init_transactions()
    for end in [writer.commit_transaction, writer.abort_transaction] * 5:
        writer.begin_transaction()
        writer.produce("orders", key="gone")
        writer.flush()
        end()


main(globals())
