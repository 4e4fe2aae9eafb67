"""What both shops need: their database and their producer."""

import os
import time

import psycopg
from confluent_kafka import Producer

ORDERS = 200


def connect() -> psycopg.Connection[tuple[int]]:
    while True:
        try:
            database: psycopg.Connection[tuple[int]] = psycopg.connect(
                "host=db user=shop dbname=postgres connect_timeout=5", autocommit=True
            )
        except psycopg.OperationalError:
            time.sleep(0.5)
            continue
        database.execute("create table if not exists orders (id int primary key)")
        database.execute("create table if not exists outbox (id int primary key)")
        return database


def next_order(database: psycopg.Connection[tuple[int]]) -> int:
    return int(next(database.execute("select coalesce(max(id) + 1, 0) from orders"))[0])


def publish(producer: Producer, order: int) -> None:
    """Returns when Kafka has the event of an order."""
    producer.produce("orders", str(order).encode())
    producer.flush()


def new_producer() -> Producer:
    return Producer({"bootstrap.servers": os.environ["BOOTSTRAP"], "enable.idempotence": True, "message.timeout.ms": 0})
