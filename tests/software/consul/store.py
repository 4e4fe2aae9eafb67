"""Orders in the KV store. A write is acknowledged when Raft has committed it."""

import json
import os
from base64 import b64decode
from urllib.request import Request, urlopen

URL = f"http://{os.environ['SERVER']}:8500/v1/kv/orders"


def book(order: str) -> None:
    with urlopen(Request(f"{URL}/{order}", order.encode(), method="PUT"), timeout=5) as response:
        assert json.load(response)


def booked() -> list[str]:
    with urlopen(f"{URL}?recurse&consistent", timeout=5) as response:
        return [b64decode(entry["Value"]).decode() for entry in json.load(response)]
