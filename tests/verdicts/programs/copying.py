"""Copies the values and headers of `orders` to `copies`."""

from confluent_kafka import Consumer, Producer

brokers = {"bootstrap.servers": "kafka:9092"}
producer = Producer(brokers)
consumer = Consumer({**brokers, "group.id": "copying", "auto.offset.reset": "earliest"})
consumer.subscribe(["orders"])
while True:
    record = consumer.poll(1)
    if record is not None and not record.error():
        producer.produce("copies", record.value(), headers=record.headers())
        producer.flush()
