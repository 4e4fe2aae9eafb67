"""Does every order arrive, although the leader of its partition dies? See docs/getting-started/tests.md."""

from confluent_kafka import Consumer, Producer
from kafka_trial import Cluster


def test_orders_survive_a_dead_leader(kafka: Cluster) -> None:
    kafka.create_topic("orders")
    producer = Producer({"bootstrap.servers": kafka.bootstrap, "enable.idempotence": True})
    producer.produce("orders", b"before")
    producer.flush(10)
    kafka.crash("leader:orders-0")
    producer.produce("orders", b"after")
    consumer = Consumer({"bootstrap.servers": kafka.bootstrap, "group.id": "test", "auto.offset.reset": "earliest"})
    assert producer.flush(30) == 0
    consumer.subscribe(["orders"])
    assert [order.value() for order in consumer.consume(2, 30)] == [b"before", b"after"]
