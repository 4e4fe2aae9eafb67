"""A Faust agent that writes an invoice for each order."""

from collections.abc import AsyncIterable

import faust

app = faust.App(
    "billing",
    broker="kafka://kafka:9092",
    key_serializer="raw",
    value_serializer="raw",
    topic_replication_factor=3,
    broker_session_timeout=10,
)
invoices = app.topic("invoices", partitions=3, internal=True)


@app.agent(app.topic("orders"))
async def bill(orders: AsyncIterable[bytes]) -> None:
    await invoices.maybe_declare()
    async for order in orders:
        acknowledgement = await invoices.send(value=b"invoice for " + order)
        await acknowledgement


if __name__ == "__main__":
    app.main()
