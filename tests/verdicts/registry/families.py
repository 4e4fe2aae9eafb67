"""Families of related schemas. Each member is tested for compatibility with each other member."""

from typing import Any

from .bodies import ENUM, FIXED, INNER, TEXT, ZERO, Json, avro, closed, json_schema, opened, proto, record, typed
from .schemas import MODERN, messages

INTEGER, NUMBER, NULL = typed("integer"), typed("number"), typed("null")
AVRO: dict[str, list[object]] = {
    "types": [
        *["null", "int", "long", "float", "double", "string", "bytes", typed("long", logicalType="timestamp-millis")],
        *[["null", "int"], ["null", "long"], ["string", "int", "null"], ["int"], FIXED, FIXED | {"size": 8}],
        *[typed("array", items="int"), typed("array", items="long"), typed("map", values="int")],
        *[typed("bytes", logicalType="decimal", precision=4, scale=it) for it in (1, 2)],
        *[ENUM, ENUM | {"symbols": ["A"]}, ENUM | {"symbols": ["A"], "default": "A"}, ENUM | {"name": "G"}],
    ],
    "records": [
        *[record(), record(a="int"), record(a="long"), record(a="int", b="int"), record(a="int", b=ZERO)],
        *[record(b=("int", {"aliases": ["a"]})), record(a=("long", {"aliases": ["b"]})), record("x.R", a="int")],
        *[record("S"), record("S") | {"aliases": ["R"]}, record("x.S") | {"aliases": ["R"]}, ["null", record(a="int")]],
        *[record(a=INNER, b="I"), record(b=INNER, a="I"), record(b=record("I", x="string")), record(a=["null", INNER])],
        *[record(a=it, next=["null", "R"]) for it in ("int", "long")],
        *[record(e=ENUM | {"default": "A"}), record(a=(["null", "int"], {"default": None}))],
        record(a=[record("x.A", v="int")]),
        record(a=[record("y.A", v="string"), record("z.A", v="int")]),
    ],
}
JSON: dict[str, list[Any]] = {
    "scalars": [
        *[{}, TEXT, TEXT | {"maxLength": 3}, TEXT | {"maxLength": 5, "minLength": 1}, TEXT | {"pattern": "^a"}],
        *[TEXT | {"pattern": "^b", "format": "date"}, {"minLength": 2}, INTEGER, NUMBER, INTEGER | {"format": "int32"}],
        *[NUMBER | {"minimum": 1, "maximum": 5.5}, NUMBER | {"minimum": 2, "exclusiveMaximum": 9}, typed("boolean")],
        *[NUMBER | {"multipleOf": it} for it in (0.1, 0.3, 2)],
        *[{"enum": ["a"]}, {"enum": ["a", "b"]}, {"const": "a"}, {"const": "c"}, TEXT | {"enum": ["a"]}],
        TEXT | {"enum": ["b", "a"], "title": "t"},
    ],
    "combined": [
        *[{}, TEXT, INTEGER, typed(["string", "null"]), typed(["null", "string", "integer"], maxLength=3)],
        *[{"anyOf": [TEXT, NULL]}, {"oneOf": [NULL, TEXT]}, {"oneOf": [NULL, TEXT, NUMBER]}, {"oneOf": [TEXT]}],
        *[{"allOf": [TEXT]}, {"allOf": [TEXT, {"maxLength": 3}]}, {"anyOf": [TEXT, TEXT]}],
        *[{"anyOf": [INTEGER, NUMBER]}, {"not": INTEGER}, {"not": NUMBER}, TEXT | {"not": {"const": "a"}}],
        *[{"if": TEXT, "then": {"maxLength": it}} for it in (3, 1)],
        *[{"$ref": "#/$defs/a", "$defs": {"a": TEXT}}, {"$ref": "#/$defs/a", "maxLength": 3, "$defs": {"a": TEXT}}],
        *[typed(["string", "null"], enum=["a", None]), {"anyOf": [TEXT | {"enum": ["a"]}, NULL]}],
    ],
    "objects": [
        *[typed("object"), opened(a=TEXT), opened(a=TEXT, b=TEXT), opened(a=TEXT, b={}), closed(a=TEXT)],
        *[closed(a=TEXT, b=TEXT), closed(a=INTEGER), closed(a=TEXT, b=False), {"properties": {"a": TEXT}}],
        *[it | {"required": ["b"]} for it in (opened(a=TEXT), opened(a=TEXT, b=TEXT), closed(a=TEXT, b=TEXT))],
        closed(a=TEXT, b=TEXT | {"default": ""}) | {"required": ["b"]},
        *[opened(a=TEXT) | {"additionalProperties": it} for it in (TEXT, INTEGER, {})],
        *[closed(a=TEXT) | {"patternProperties": {"^b": TEXT}}, opened(a=TEXT) | {"unevaluatedProperties": False}],
        opened(a=TEXT) | {"maxProperties": 2, "minProperties": 1, "propertyNames": {"maxLength": 1}},
        *[opened(a=TEXT) | {key: {"a": ["b"]}} for key in ("dependencies", "dependentRequired")],
        opened(a=TEXT) | {"dependencies": {"a": {"required": ["b"]}}, "dependentSchemas": {"a": {"required": ["b"]}}},
        *[closed(a=it, b={"$ref": "#"}) for it in (INTEGER, NUMBER)],
    ],
    "arrays": [
        *[typed("array"), *(typed("array", items=it) for it in (INTEGER, NUMBER, True, False))],
        *[typed("array", maxItems=2), typed("array", maxItems=3, minItems=1), typed("array", uniqueItems=True)],
        *[typed("array", contains=TEXT), typed("array", contains=INTEGER, maxContains=2)],
        typed("array", unevaluatedItems=False),
    ],
}
TUPLES: list[tuple[list[Json], object]] = [
    *[(first, rest) for first in ([TEXT], [TEXT, INTEGER]) for rest in (True, False, NUMBER, TEXT)],
    ([TEXT, {}], True),
]
PROTOBUF = {
    "fields": messages(
        *[f"{it} a = 1;" for it in ["int32", "uint64", "sint32", "fixed32", "sfixed32", "float", "double", "string"]],
        *[f"{it} a = 1;" for it in ["bytes", "repeated string", "optional string", "repeated int32", "optional int32"]],
        *[f"{it} a = 1;" for it in ["map<string, int32>", "map<string, string>", "M", "google.protobuf.Timestamp"]],
        *["", "int32 b = 1; string c = 2;", "E a = 1; enum E { X = 0; }", "message N {} message O {} O a = 1;"],
        *[f"N a = 1; message N {{ {it} x = 1; }}" for it in ["int32", "string"]],
        "repeated AEntry a = 1; message AEntry { option map_entry = true; string key = 1; int64 value = 2; }",
    ),
    "oneofs": messages(
        *["", "int32 a = 1;", "int32 a = 1; int32 b = 2;", "oneof o { int32 a = 1; }", "oneof p { int32 a = 1; }"],
        *["oneof o { int32 a = 1; int32 b = 2; }", "oneof o { int32 a = 1; } int32 b = 2;", "oneof o { bool c = 3; }"],
        *["oneof o { int32 a = 1; } oneof p { int32 b = 2; }", "oneof o { string a = 1; }"],
    ),
}
FILES = [
    *["message M {}", "package p; message M {}", "message N {} message M {}", "message M {} enum E { A = 0; }"],
    *messages(*[f"{it} int32 a = 1;" for it in ["required", "optional", "repeated"]]),
    "message M { optional group G = 1 { optional int32 b = 1; } }",
]
FAMILIES: dict[str, list[Json]] = {
    **{f"avro-{name}": [avro(it) for it in members] for name, members in AVRO.items()},
    **{f"draft-7-{name}": [json_schema(it) for it in members] for name, members in JSON.items()},
    **{f"draft-2020-{name}": [json_schema(MODERN | it) for it in members] for name, members in JSON.items()},
    "draft-7-tuples": [json_schema(typed("array", items=first, additionalItems=rest)) for first, rest in TUPLES],
    "draft-2020-tuples": [json_schema(MODERN | {"prefixItems": first, "items": rest}) for first, rest in TUPLES],
    **{f"protobuf-{name}": [proto(it) for it in members] for name, members in PROTOBUF.items()},
    "protobuf-files": [proto(it, 2) for it in FILES],
}
