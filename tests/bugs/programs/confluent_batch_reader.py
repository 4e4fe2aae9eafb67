"""Handles orders in batches, and commits after each. It logs when it has caught up with a partition."""

from confluent_kafka import Consumer, KafkaError, KafkaException
from service import BOOTSTRAP, Service

service = Service()
consumer = Consumer(
    {
        "bootstrap.servers": BOOTSTRAP,
        "group.id": "app",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
        "enable.partition.eof": True,
        "topic.metadata.refresh.interval.ms": 30_000,
    }
)
consumer.subscribe(["orders"])
while service.is_running:
    orders = []
    for message in consumer.consume(100, timeout=1):
        place, error = f"{message.partition()}/{message.offset()}", message.error()
        if error is None:
            orders.append(place)
        elif error.fatal() or error.code() == KafkaError._FATAL:
            raise KafkaException(error)
        elif error.code() == KafkaError._PARTITION_EOF:
            print("caught up at", place)
        else:
            print("consume:", error)
    if orders:
        service.note("handled", orders)
        try:
            partitions = consumer.commit(asynchronous=False)
            committed = [it for it in partitions if it.error is None and it.offset > 0]
            service.note("committed", [it.partition for it in committed])
        except KafkaException as rejected:
            print("not committed:", rejected)
consumer.close()
