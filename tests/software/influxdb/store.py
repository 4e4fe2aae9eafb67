"""Orders as points: a series for each partition, with the offset as the time."""

import json
import os
from functools import cache
from typing import Any
from urllib.parse import urlencode
from urllib.request import urlopen


def post(path: str, body: str) -> Any:
    with urlopen(f"http://{os.environ['SERVER']}:8086/{path}?db=shop", body.encode(), timeout=5) as response:
        return response.read()


def query(statement: str) -> Any:
    [result] = json.loads(post("query", urlencode({"q": statement})))["results"]
    assert "error" not in result, result
    return result


@cache
def create_database() -> None:
    query("create database shop")


def book(order: str) -> None:
    create_database()
    partition, offset = order.split("-")
    post("write", f'orders,partition={partition} id="{order}" {offset}')


def booked() -> list[str]:
    return [order for _, order in query("select id from orders")["series"][0]["values"]]
