"""Sends the payments of 400 requests with an idempotent producer. A fatal error ends it."""

import random
import time

from confluent_kafka import KafkaError, Message, Producer
from service import BOOTSTRAP, Service


def on_delivery(error: KafkaError | None, payment: Message) -> None:
    if error is None:
        service.note("acknowledged", [payment.value().decode()])
    else:
        print("not sent:", error)


service = Service()
producer = Producer({"bootstrap.servers": BOOTSTRAP, "enable.idempotence": True})
for _ in range(400):
    if not service.is_running:
        break
    for _ in range(random.randint(1, 5)):
        account, payment = str(random.randrange(100)), f"p{random.getrandbits(63)}"
        producer.produce("payments", payment, account, on_delivery=on_delivery)
    time.sleep(random.expovariate(1 / 0.15))
    producer.poll(0)
while producer.flush(10) and service.is_running:
    pass
