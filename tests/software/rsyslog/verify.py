"""Each line is in the topic exactly once."""

from topics import expect_same, read

expect_same([f"order {order}" for order in range(1, 81)], read("orders").values())
