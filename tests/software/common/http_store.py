"""The store of an HTTP service on port 8080: `POST /orders` books its body, `GET /orders` has one order a line."""

import os
from urllib.request import urlopen

URL = f"http://{os.environ['SERVER']}:8080/orders"


def book(order: str) -> None:
    with urlopen(URL, order.encode(), timeout=5) as response:
        response.read()


def booked() -> list[str]:
    with urlopen(URL, timeout=5) as response:
        return list(response.read().decode().split())
