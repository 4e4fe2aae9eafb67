"""Reads `orders` with Confluent's deserializers into `read.jsonl`. A record's key names its format."""

import importlib
import json
import sys
from pathlib import Path

from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer
from confluent_kafka.serialization import MessageField, SerializationContext

registry = SchemaRegistryClient({"url": "http://registry:8081"})
messages = importlib.import_module("sales.order_pb2")
as_dict = importlib.import_module("google.protobuf.json_format").MessageToDict
deserializers = {
    "avro": AvroDeserializer(registry),
    "json": JSONDeserializer(None, schema_registry_client=registry),
    "first": ProtobufDeserializer(messages.Ping, schema_registry_client=registry),
    "nested": ProtobufDeserializer(messages.Events.Order, schema_registry_client=registry),
}
consumer = Consumer({"bootstrap.servers": "kafka:9092", "group.id": "it", "enable.auto.commit": False})
consumer.assign([TopicPartition("orders", 0, 0)])
with Path("read.jsonl").open("w") as out:
    for record in consumer.consume(int(sys.argv[1]), 20):
        kind = record.key().decode()
        context = SerializationContext("orders", MessageField.VALUE, record.headers())
        value = deserializers[kind.removesuffix("-header")](record.value(), context)
        value = value if isinstance(value, dict) else as_dict(value)
        print(json.dumps([kind, value, record.value().hex()], default=str), file=out)
