"""Orders in Avro, behind the five bytes that name their schema in the registry."""

import io
from typing import cast

import fastavro

SCHEMA = {
    "type": "record",
    "name": "Order",
    "fields": [{"name": "id", "type": "string"}, {"name": "item", "type": "string"}],
}
PARSED = fastavro.parse_schema(SCHEMA)


def encode(schema_id: int, order: dict[str, str]) -> bytes:
    body = io.BytesIO()
    fastavro.schemaless_writer(body, PARSED, order)
    return schema_id.to_bytes(5, "big") + body.getvalue()


def decode(value: bytes) -> dict[str, str]:
    return cast("dict[str, str]", fastavro.schemaless_reader(io.BytesIO(value[5:]), PARSED, None))
