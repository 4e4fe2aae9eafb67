"""Sends the same requests to any schema registry, and reduces its responses to what clients rely on.

To renew karapace.json, start an empty Karapace and run: python compare.py http://127.0.0.1:8081 > karapace.json
It was recorded from Karapace 6.2.0 (commit 3bbc1f8d), with Apache's avro 1.12 and without its Protobuf formatter.
"""

import json
import sys
from collections.abc import Iterator
from contextlib import closing
from http.client import HTTPConnection
from typing import Any

Json = dict[str, Any]


def call(url: str, line: str, body: object = None, headers: dict[str, str] | None = None) -> tuple[int, Any]:
    method, target = line.split()[:2]
    with closing(HTTPConnection(url.removeprefix("http://"), timeout=120)) as connection:
        headers = {"Content-Type": "application/vnd.schemaregistry.v1+json", **(headers or {})}
        connection.request(method, target, None if body is None else json.dumps(body), headers)
        response = connection.getresponse()
        return response.status, json.load(response)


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


def closed(**properties: object) -> Json:
    return typed("object", properties=properties, additionalProperties=False)


def reference(name: str, subject: str, version: int = 1) -> list[Json]:
    return [{"name": name, "subject": subject, "version": version}]


ENUM, FIXED = typed("enum", name="E", symbols=["A", "B"]), typed("fixed", name="F", size=4)
TEXT, INNER, ZERO = typed("string"), record("I", x="int"), ("int", {"default": 0})
# Each pair is tested in both directions.
AVRO_CHANGES: dict[str, tuple[object, object]] = {
    "field": (record(a="int"), record(a="int", b="int")),
    "default": (record(a="int"), record(a="int", b=ZERO)),
    "field-alias": (record(a="int"), record(b=("int", {"aliases": ["a"]}))),
    "name": (record("A"), record("B")),
    "alias": (record("A"), record("B") | {"aliases": ["A"]}),
    "namespace": (record("x.A"), record("y.A")),
    "long": ("int", "long"),
    "float": ("long", "float"),
    "double": ("float", "double"),
    "bytes": ("string", "bytes"),
    "string": ("int", "string"),
    "nullable": ("int", ["null", "long"]),
    "union": (["null", "int"], ["string", "int", "null"]),
    "array": (typed("array", items="int"), typed("array", items="long")),
    "map": (typed("map", values="int"), typed("map", values="long")),
    "symbol": (ENUM, ENUM | {"symbols": ["A"]}),
    "enum-default": (ENUM, ENUM | {"symbols": ["A"], "default": "A"}),
    "fixed": (FIXED, FIXED | {"size": 8}),
    "logical": ("long", typed("long", logicalType="timestamp-millis")),
    "moved-definition": (record(a=INNER, b="I"), record(b=INNER, a="I")),
    "changed-definition": (record(a=INNER, b="I"), record(b=record("I", x="string"))),
    "recursive": (record(a="int", next=["null", "R"]), record(a="long", next=["null", "R"])),
}
PROTOBUF_CHANGES = {
    "field": ("int32 a = 1;", "int32 a = 1; string b = 2;"),
    "name": ("int32 a = 1;", "int32 b = 1;"),
    "varint": ("int32 a = 1;", "uint64 a = 1;"),
    "zigzag": ("int32 a = 1;", "sint32 a = 1;"),
    "string": ("int32 a = 1;", "string a = 1;"),
    "bytes": ("string a = 1;", "bytes a = 1;"),
    "double": ("float a = 1;", "double a = 1;"),
    "repeated": ("string a = 1;", "repeated string a = 1;"),
    "enum": ("int32 a = 1;", "E a = 1; enum E { X = 0; }"),
    "symbol": ("E a = 1; enum E { X = 0; }", "E a = 1; enum E { X = 0; Y = 1; }"),
    "message": ("int32 a = 1;", "int32 a = 1; message N {}"),
    "nested": ("N a = 1; message N { int32 x = 1; }", "N a = 1; message N { string x = 1; }"),
    "other-message": ("N a = 1; message N {} message O {}", "O a = 1; message N {} message O {}"),
    "map": ("map<string, int32> a = 1;", "map<string, string> a = 1;"),
    "oneof-field": ("oneof o { int32 a = 1; }", "oneof o { int32 a = 1; int32 b = 2; }"),
    "one-into-oneof": ("int32 a = 1;", "oneof o { int32 a = 1; }"),
    "two-into-oneof": ("int32 a = 1; int32 b = 2;", "oneof o { int32 a = 1; int32 b = 2; }"),
}
JSON_CHANGES = {
    "open": (typed("object", properties={"a": TEXT}), typed("object", properties={"a": TEXT, "b": TEXT})),
    "closed": (closed(a=TEXT), closed(a=TEXT, b=TEXT)),
    "opened": (closed(a=TEXT), typed("object", properties={"a": TEXT})),
    "required": (closed(a=TEXT), closed(a=TEXT) | {"required": ["a"]}),
    "type": (closed(a=TEXT), closed(a=typed("integer"))),
    "number": (typed("integer"), typed("number")),
    "nullable": (TEXT, typed(["string", "null"])),
    "any-of": (TEXT, {"anyOf": [TEXT, typed("null")]}),
    "length": (TEXT | {"maxLength": 3}, TEXT | {"maxLength": 5}),
    "minimum": (typed("number"), typed("number", minimum=1)),
    "multiple": (typed("integer", multipleOf=4), typed("integer", multipleOf=2)),
    "pattern": (TEXT, TEXT | {"pattern": "^a"}),
    "enum": ({"enum": ["a"]}, {"enum": ["a", "b"]}),
    "items": (typed("array", items=typed("integer")), typed("array", items=typed("number"))),
    "title": (TEXT, TEXT | {"title": "t"}),
    "ref": (
        closed(a=typed("integer")),
        closed(a={"$ref": "#/definitions/a"}) | {"definitions": {"a": typed("number")}},
    ),
}
BODIES = {
    "one": avro(record(a="int")),
    "one-indented": {"schema": json.dumps(record(a="int"), indent=2, sort_keys=True)},
    "two": avro(record(a="int", b=ZERO)),
    "three": avro(record(a="int", b="int")),
    "other": avro(record(a="string")),
    "json": json_schema(TEXT),
    "inner": avro(INNER),
    "outer": avro(record(i="I"), references=reference("I", "inner")),
    "item": proto("message I { int32 x = 1; }"),
    "order": proto('import "i.proto"; message O { I i = 1; }', references=reference("i.proto", "item")),
    "dangling": proto('import "i.proto"; message O { I i = 1; }', references=reference("i.proto", "none")),
    "no-json": {"schema": "{"},
    "no-type": avro(record(a="nothing")),
    "twice": avro(record(a=INNER, b=INNER)),
    "bad-default": avro(record(a=("int", {"default": "x"}))),
    "bad-proto": proto("message {"),
    "bad-json": json_schema(typed("text")),
    "xml": avro("int", schemaType="XML"),
    **{it: {"compatibility": it} for it in ["NONE", "BACKWARD", "FORWARD", "FULL", "BACKWARD_TRANSITIVE", "SOME"]},
}
SCRIPT = """
GET /, GET /subjects, GET /schemas/types, GET /config, GET /mode, GET /schemas/ids/1, GET /schemas/ids/x
GET /subjects/s/versions, GET /subjects/s/versions/1, POST /subjects/s one, DELETE /subjects/s, GET /config/s
POST /subjects/s/versions one, POST /subjects/s/versions one-indented, POST /subjects/a%2Eb/versions one
POST /subjects/s/versions two, POST /subjects/s/versions other, POST /subjects/s/versions json
POST /subjects/s one, POST /subjects/s other, GET /subjects, GET /subjects/s/versions
GET /subjects/s/versions/1, GET /subjects/s/versions/latest, GET /subjects/s/versions/-1, GET /subjects/s/versions/9
GET /subjects/s/versions/0, GET /subjects/s/versions/x, GET /subjects/s/versions/2/schema
GET /schemas/ids/1, GET /schemas/ids/1/versions, GET /schemas/ids/1?fetchMaxId=true
GET /config/s, GET /config/s?defaultToGlobal=true, PUT /config/s SOME, PUT /config/s BACKWARD_TRANSITIVE, GET /config/s
POST /subjects/s/versions three, PUT /config/s FULL, POST /subjects/s/versions three, DELETE /config/s
POST /compatibility/subjects/s/versions/1 three, POST /compatibility/subjects/s/versions/9 three
POST /compatibility/subjects/new/versions/latest one, POST /compatibility/subjects/s/versions/1 no-json
PUT /config NONE, GET /config, POST /subjects/s/versions other, PUT /config BACKWARD
DELETE /subjects/s/versions/4?permanent=true, DELETE /subjects/s/versions/4, DELETE /subjects/s/versions/4
GET /subjects/s/versions, GET /subjects/s/versions?deleted=true, GET /subjects/s/versions/4, GET /schemas/ids/4
GET /subjects/s/versions/4?deleted=true, POST /subjects/s other, POST /subjects/s?deleted=true other
DELETE /subjects/s/versions/4?permanent=true, GET /schemas/ids/4, DELETE /subjects/s/versions/latest
DELETE /subjects/s?permanent=true, DELETE /subjects/s, DELETE /subjects/s, GET /subjects, GET /subjects?deleted=true
GET /subjects/s/versions, GET /schemas/ids/2, DELETE /subjects/s?permanent=true, GET /subjects?deleted=true
POST /subjects/s/versions one, GET /subjects/s/versions, DELETE /subjects/s, POST /subjects/s/versions one
GET /subjects/s/versions, POST /subjects/j/versions json, GET /subjects/j/versions/1, POST /subjects/j json
POST /subjects/item/versions item, POST /subjects/order/versions order, GET /subjects/order/versions/1
GET /subjects/item/versions/1/referencedby, DELETE /subjects/item, DELETE /subjects/item/versions/1
POST /subjects/inner/versions inner, POST /subjects/outer/versions outer, GET /subjects/outer/versions/1
POST /subjects/x/versions dangling, POST /subjects/x/versions no-json, POST /subjects/x/versions no-type
POST /subjects/x/versions twice, POST /subjects/x/versions bad-proto, POST /subjects/x/versions bad-json
POST /subjects/x/versions xml, POST /subjects/x/versions bad-default
"""


def changes() -> Iterator[tuple[str, list[Json]]]:
    yield from ((f"avro-{name}", [avro(it) for it in pair]) for name, pair in AVRO_CHANGES.items())
    yield from ((f"json-{name}", [json_schema(it) for it in pair]) for name, pair in JSON_CHANGES.items())
    for name, pair in PROTOBUF_CHANGES.items():
        yield f"protobuf-{name}", [proto(f"message M {{ {it} }}") for it in pair]


def reduced(status: int, body: object) -> object:
    """Drops the wording of errors, the layout of schemas, and the order of subjects."""
    if isinstance(body, list):
        return sorted(body, key=lambda it: json.dumps(it, sort_keys=True))
    if not isinstance(body, dict):
        return body
    if status != 200:
        return f"{status} {body.get('error_code')}"
    if text := body.get("schema"):
        body["schema"] = "".join(text.split()) if text.startswith("syntax") else json.loads(text)
    return body.get("is_compatible", body)


def responses(url: str) -> Json:
    seen = {}
    for number, line in enumerate(SCRIPT.strip().replace(", ", "\n").splitlines(), 1):
        seen[f"{number} {line}"] = reduced(*call(url, line, BODIES.get(line.split()[-1])))
    for name, (old, new) in changes():
        assert call(url, f"POST /subjects/{name}/versions", old)[0] == 200, name
        for level in ["BACKWARD", "FORWARD"]:
            assert call(url, f"PUT /config/{name}", BODIES[level])[0] == 200
            seen[f"{name} {level}"] = reduced(*call(url, f"POST /compatibility/subjects/{name}/versions/1", new))
    return seen


if __name__ == "__main__":
    lines = [f"{json.dumps(key)}: {json.dumps(value)}" for key, value in responses(sys.argv[1]).items()]
    print("{", ",\n".join(lines), "}", sep="\n")
