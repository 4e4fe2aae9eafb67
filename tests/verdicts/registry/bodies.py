"""Sends requests to a schema registry, and builds their bodies."""

import json
from contextlib import closing
from http.client import HTTPConnection
from typing import Any

type Json = dict[str, Any]


def call(url: str, line: str, body: object = None, headers: dict[str, str] | None = None) -> tuple[int, Any]:
    """Returns the status and the body. A body that is not JSON stays text."""
    method, target = line.split()[:2]
    with closing(HTTPConnection(url.removeprefix("http://").rstrip("/"), timeout=120)) as connection:
        headers = {"Content-Type": "application/vnd.schemaregistry.v1+json", **(headers or {})}
        connection.request(method, target, None if body is None else json.dumps(body), headers)
        response = connection.getresponse()
        text = response.read().decode()
    try:
        return response.status, json.loads(text)
    except ValueError:
        return response.status, text


def avro(schema: object, **more: object) -> Json:
    return {"schema": json.dumps(schema), **more}


def json_schema(schema: object, **more: object) -> Json:
    return avro(schema, schemaType="JSON", **more)


def proto(text: str, syntax: int = 3, **more: object) -> Json:
    return {"schemaType": "PROTOBUF", "schema": f'syntax = "proto{syntax}";\n{text}\n', **more}


def record(name: str = "R", **fields: object) -> Json:
    """A tuple is a field's type and its other attributes."""
    pairs = {key: it if isinstance(it, tuple) else (it, {}) for key, it in fields.items()}
    return {"type": "record", "name": name, "fields": [{"name": k, "type": v[0], **v[1]} for k, v in pairs.items()]}


def typed(kind: object, **more: object) -> Json:
    return {"type": kind, **more}


def opened(**properties: object) -> Json:
    return typed("object", properties=properties)


def closed(**properties: object) -> Json:
    return typed("object", properties=properties, additionalProperties=False)


def reference(name: str, subject: str, version: int = 1) -> list[Json]:
    return [{"name": name, "subject": subject, "version": version}]


def properties(**pairs: str) -> Json:
    return {"properties": pairs}


TEXT, INNER, ZERO = typed("string"), record("I", x="int"), ("int", {"default": 0})
ENUM, FIXED = typed("enum", name="E", symbols=["A", "B"]), typed("fixed", name="F", size=4)
ONE, TWO = avro(record(a="int")), avro(record(a="int", b=ZERO))
