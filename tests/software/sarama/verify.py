"""The producer has ended. Each order is acknowledged, and is in the topic."""

from pathlib import Path

from topics import expect_same, read

orders = [str(order) for order in range(400)]
expect_same(orders, Path("acknowledged").read_text().split())
expect_same(orders, set(read("orders").values()))
