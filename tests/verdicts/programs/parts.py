"""What the programs of these tests share. `python FILE NAME WORDS` calls the function NAME of a file."""

import sys
import time
from pathlib import Path

from confluent_kafka import Consumer, Producer, TopicPartition


def config(settings):
    dotted = {key.replace("_", "."): value for key, value in settings.items() if value is not None}
    return {"bootstrap.servers": "kafka:9092", "log_level": 0, **dotted}


def producer(**settings):
    return Producer(config(settings))


def consumer(topic="orders", **settings):
    it = Consumer(
        config({"group_id": "ledger", "auto_offset_reset": "earliest", "session_timeout_ms": 6000, **settings})
    )
    if topic:
        it.subscribe([topic])
    return it


def records(reader):
    while True:
        record = reader.poll(1)
        if record is not None and not record.error():
            yield record


def send(writer, values, topic="orders", pause=0.1, **more):
    for value in values:
        writer.produce(topic, str(value), **more)
        writer.poll(0)
        time.sleep(pause)
    writer.flush()


def book(*orders):
    with open("booked", "a") as file:
        file.writelines(f"{it.partition()}/{it.offset()}\n" for it in orders)


def read_all(topic):
    reader = consumer(None, group_id="verify", enable_auto_commit=False)
    reader.assign([TopicPartition(topic, partition, 0) for partition in range(3)])
    return reader.consume(10_000, 3)


def all_booked():
    Path("booked").touch()
    missing = {f"{it.partition()}/{it.offset()}" for it in read_all("orders")} - set(Path("booked").read_text().split())
    if missing:
        sys.exit(f"FAIL {len(missing)} orders are not booked")


def count():
    Path("count").write_text(str(len(read_all("orders"))))


def main(functions):
    functions[sys.argv[1]](*sys.argv[2:])


if __name__ == "__main__":
    main(globals())
