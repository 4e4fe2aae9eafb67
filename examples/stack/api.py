"""POST /orders publishes an order. It is accepted only when Kafka has acknowledged it."""

import json
import os
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from queue import SimpleQueue
from threading import Thread
from urllib.request import Request, urlopen

import orders
from confluent_kafka import Producer


def register() -> int:
    url = os.environ["REGISTRY"] + "/subjects/orders-value/versions"
    body = json.dumps({"schema": json.dumps(orders.SCHEMA)}).encode()
    with urlopen(Request(url, body, {"Content-Type": "application/json"}), timeout=10) as response:
        return int(json.load(response)["id"])


class Orders(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        order = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        stored: SimpleQueue[bool] = SimpleQueue()
        value = orders.encode(schema_id, order)
        producer.produce("orders", value, order["id"], on_delivery=lambda error, _: stored.put(error is None))
        self.send_response(202 if stored.get() else 503)
        self.send_header("Content-Length", "0")
        self.end_headers()


schema_id = register()
producer = Producer({"bootstrap.servers": os.environ["KAFKA"], "enable.idempotence": True})
Thread(target=ThreadingHTTPServer(("", 8000), Orders).serve_forever, daemon=True).start()
while True:
    producer.poll(1)
