"""The store of a TCP service on port 7000. A request is one line: an order, or `list`. A response ends with `ok`."""

import os
import socket


def request(line: str) -> list[str]:
    with socket.create_connection((os.environ["SERVER"], 7000), timeout=5) as connection:
        connection.sendall(f"{line}\n".encode())
        words = connection.makefile().read().split()
    if words[-1:] != ["ok"]:
        raise ConnectionError("the response is incomplete")
    return words[:-1]


def book(order: str) -> None:
    request(order)


def booked() -> list[str]:
    return request("list")
