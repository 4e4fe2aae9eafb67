"""Stores each order and its event in one transaction. An event leaves the outbox when Kafka has it."""

import time

from shared import ORDERS, connect, new_producer, next_order, publish

database, producer = connect(), new_producer()


def relay() -> None:
    for (order,) in database.execute("select id from outbox order by id").fetchall():
        publish(producer, order)
        database.execute("delete from outbox where id = %s", [order])


relay()
for order in range(next_order(database), ORDERS):
    with database.transaction():
        database.execute("insert into orders values (%s)", [order])
        database.execute("insert into outbox values (%s)", [order])
    print("stored", order)
    relay()
    time.sleep(0.1)
