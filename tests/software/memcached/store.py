"""Orders in a durable service and in its cache. Every result comes from the cache."""

import os
import sys

import http_store
from pymemcache import Client

cache = Client(os.environ["SERVER"], connect_timeout=5, timeout=5, default_noreply=False)


def book(order: str) -> None:
    http_store.book(order)
    cache.set(order, order)


def booked() -> list[str]:
    orders = http_store.booked()
    hits = cache.get_many(orders)
    if not hits:
        sys.exit("FAIL the cache has none of the orders since its last start")
    cache.set_many({order: order for order in orders if order not in hits})
    return [value.decode() for value in cache.get_many(orders).values()]
