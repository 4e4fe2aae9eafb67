"""Writes and reads a value in each format with Confluent's serializers. The argument is the registry's URL.

Each serializer has its own client, so all that it knows comes from the registry.
"""

import json
import sys
from typing import Any

from confluent_kafka.schema_registry import (
    Schema,
    SchemaReference,
    SchemaRegistryClient,
    SchemaRegistryError,
    header_schema_id_serializer,
)
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.api.metric_pb2 import MetricDescriptor

ORDER = {"item": {"name": "green tea"}}
LOOKUP = {"auto.register.schemas": False}


def client() -> Any:
    return SchemaRegistryClient({"url": sys.argv[1]})


def round_trip(topic: str, serializer: Any, deserializer: Any, value: object) -> None:
    in_header = {"schema.id.serializer": header_schema_id_serializer}
    for config in [{}, LOOKUP, LOOKUP | {"use.latest.version": True}, in_header]:
        context = SerializationContext(topic, MessageField.VALUE, [])
        assert deserializer(serializer(config)(value, context), context) == value
        assert bool(context.headers) == (config is in_header)
    print(topic, "ok")


def with_reference(kind: str, name: str, inner: object, outer: object) -> Any:
    client().register_schema(name, Schema(json.dumps(inner), kind))
    return Schema(json.dumps(outer), kind, [SchemaReference(name, name, 1)])


avro = with_reference(
    "AVRO",
    "shop.Item",
    {"type": "record", "name": "shop.Item", "fields": [{"name": "name", "type": "string"}]},
    {"type": "record", "name": "shop.Order", "fields": [{"name": "item", "type": "shop.Item"}]},
)
round_trip("avro", lambda it: AvroSerializer(client(), avro, conf=it), AvroDeserializer(client()), ORDER)

schema = with_reference("JSON", "item.json", {"required": ["name"]}, {"properties": {"item": {"$ref": "item.json"}}})
reader = JSONDeserializer(None, schema_registry_client=client())
round_trip("json", lambda it: JSONSerializer(schema, client(), conf=it), reader, ORDER)

# This file has maps, enums, options, and imports with and without a reference.
metric = MetricDescriptor(name="orders", labels=[{"key": "shop"}])
reader = ProtobufDeserializer(MetricDescriptor, schema_registry_client=client())
round_trip("protobuf", lambda it: ProtobufSerializer(MetricDescriptor, client(), it), reader, metric)

# Java's serializer registers text, which Python's deserializer needs as a descriptor.
printed = client().get_latest_version("protobuf-value").schema
text = Schema(printed.schema_str + "message More {}", "PROTOBUF", printed.references)
data = b"\0" + client().register_schema("protobuf-value", text).to_bytes(4, "big") + b"\0" + metric.SerializeToString()
assert reader(data, SerializationContext("protobuf", MessageField.VALUE)) == metric

try:
    client().register_schema("avro-value", Schema('"int"', "AVRO"))
except SchemaRegistryError as error:
    print("rejected", error.error_code)
