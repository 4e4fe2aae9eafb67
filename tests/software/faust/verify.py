"""Each order has an invoice."""

from topics import expect_same, read

expect_same({f"invoice for {order}" for order in read("orders").values()}, set(read("invoices").values()))
