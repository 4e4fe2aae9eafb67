"""Orders as tuples of a space."""

import os
from contextlib import closing

from tarantool.connection import Connection


def connect() -> closing[Connection]:
    return closing(Connection(os.environ["SERVER"], 3301, socket_timeout=5, connection_timeout=5))


def book(order: str) -> None:
    with connect() as connection:
        connection.replace("orders", [order])


def booked() -> list[str]:
    with connect() as connection:
        return [row[0] for row in connection.select("orders")]
