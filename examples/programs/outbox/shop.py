"""Stores each order, and publishes its event. The bug: these are two writes, and a crash may come between them."""

import time

from shared import ORDERS, connect, new_producer, next_order, publish

database, producer = connect(), new_producer()
for order in range(next_order(database), ORDERS):
    database.execute("insert into orders values (%s)", [order])
    print("stored", order)
    publish(producer, order)
    time.sleep(0.1)
