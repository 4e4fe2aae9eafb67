"""Handles each order, and counts those of each key in a store. After an error it starts again with an empty disk."""

import signal
import tempfile
import time

from confluent_kafka.admin import AdminClient, NewPartitions
from quixstreams import Application, State, message_context
from service import BOOTSTRAP, Service


class Counter(Application):  # type: ignore[misc]
    def stop(self, fail: bool = False) -> None:
        """The framework takes SIGTERM over, and calls this."""
        if not fail:
            service.stop()
        super().stop(fail)


def handle(_: bytes, state: State) -> None:
    order = message_context()
    state.set("orders", state.get("orders", 0) + 1)
    service.note("handled", [f"{order.partition}/{order.offset}"])


def grow_changelog() -> None:
    """The framework rejects a changelog with fewer partitions than its input."""
    admin = AdminClient({"bootstrap.servers": BOOTSTRAP})
    sizes = {name: len(it.partitions) for name, it in admin.list_topics(timeout=30).topics.items()}
    for name, size in sizes.items():
        if name.startswith("changelog__app--") and size < sizes.get("orders", 0):
            admin.create_partitions([NewPartitions(name, sizes["orders"])])[name].result()


def count(folder: str) -> None:
    app = Counter(
        BOOTSTRAP,
        consumer_group="app",
        auto_offset_reset="earliest",
        consumer_extra_config={"topic.metadata.refresh.interval.ms": 30_000},
        state_dir=folder,
        loglevel="DEBUG",
    )
    app.dataframe(app.topic("orders", value_deserializer="bytes")).update(handle, stateful=True)
    if service.is_running:
        app.run()


service = Service()
while service.is_running:
    try:
        grow_changelog()
        with tempfile.TemporaryDirectory() as folder:
            count(folder)
    except Exception as error:  # The errors of RocksDB have no narrower type.
        signal.signal(signal.SIGTERM, service.stop)
        print("starting again:", repr(error))
        time.sleep(1)
