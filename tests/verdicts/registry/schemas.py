"""Schemas at the edge of what is valid, and in unusual spellings. Each is registered as it is, and normalized."""

from .bodies import ENUM, FIXED, INNER, TEXT, Json, avro, json_schema, opened, proto, record, typed

MODERN = {"$schema": "https://json-schema.org/draft/2020-12/schema"}
DRAFT_4 = {"$schema": "http://json-schema.org/draft-04/schema#"}
RICH_PROTO = r"""package shop; import "google/type/money.proto"; import "confluent/meta.proto";
option optimize_for = SPEED; option java_package = "a\"b"; option java_multiple_files = true;
enum Size { option allow_alias = true; reserved 7, 9 to 11; reserved "XL"; M = 1; S = 0; SMALL = 0; }
message Order {
  reserved "old"; reserved 30, 20 to 29; extensions 100 to max; option deprecated = true;
  required string order_id = 2 [default = "\n", (confluent.field_meta) = { tags: ["PII", "ID"] doc: "d"
    params: [{key: "scale", value: "3"}, {key: "a", value: "1"}] }];
  map<string, google.type.Money> unit_prices = 1 [json_name = "cost"];
  oneof payment { State state = 4; bytes card = 3; }
  enum State { NEW = 1; OLD = -1 [deprecated = true]; }
  message Line { repeated sint32 sizes = 1 [packed = true]; optional State state = 2 [default = NEW]; }
}
extend Order { optional double weight = 100 [default = 1.50]; }
service Shop {
  rpc Buy(stream Order) returns (Order); rpc Ask(Order) returns (stream Order) { option deprecated = true; }
}"""


def default(kind: object, value: object) -> Json:
    return record(a=(kind, {"default": value}))


def field(options: str) -> str:
    return f"message M {{ string a = 1 [{options}]; }}"


def messages(*bodies: str) -> list[str]:
    return [f"message M {{ {it} }}" for it in bodies]


AVRO: list[object] = [
    *["int", typed("int"), typed("int", x=1, doc="d", name="n"), "nothing", typed(typed("int")), typed(["int"]), 1, {}],
    *[[], ["int", "int"], ["int", ["long"]], [ENUM, "E"], [typed("array", items="int"), typed("array", items="long")]],
    *[["int", typed("int", logicalType="date")], typed("array"), typed("map", values="int", default={}, z=None)],
    *[record(), typed("record", name="R"), typed("record", fields=[]), record() | {"type": "error"}],
    *[record(it) for it in ["int", "a-b", "1a", "é", "a-b.C", "a..C", ".C", "", "map"]],
    *[record(**{"a-b": "int"}), record(a="nothing"), record(a="R"), record(a=["null", "R"]), record(a=[])],
    *[record(a=typed("array", items="R")), record(a=INNER, b=INNER), record(a=INNER, b=record("I", y="long"))],
    *[record(a=ENUM, b=ENUM), record(a=ENUM, b=ENUM | {"symbols": ["C"]}), record(a=ENUM, b=ENUM | {"doc": "d"})],
    *[record(a=FIXED, b=FIXED | {"size": 2}), record(a=INNER, b=ENUM | {"name": "I"}), record(a=record(b="int"))],
    *[record(a="I", b=INNER), record(a=INNER, b=typed("I", x=1)), record(a=typed("enum", name="E", symbols=[]))],
    *[record(a=INNER, b=INNER | {"x": 1}), record(a=INNER, b=record("I", x=("int", {"doc": "d"})))],
    record(a="int") | {"fields": [{"name": "a", "type": "int"}] * 2},
    record() | {"fields": [{"name": "a"}]},
    record() | {"fields": [{"name": "a", "type": "array", "items": "int"}]},
    record() | {"fields": [{"name": "a", "type": "long", "logicalType": "date", "z": 1, "b": {"y": 1, "x": 2}}]},
    record("x.R", a=INNER, b="I", c="x.I", d=record("y.J", e=ENUM, f="x.I"), g="y.E") | {"namespace": "ignored"},
    record("x.R", a=INNER | {"namespace": ""}, b="I"),
    record("x.R", a=INNER | {"namespace": None}, b=record("x.string"), c="x.string", d="string"),
    record(a="int") | {"z": [1, {"b": 1, "a": 2}], "aliases": ["b", "y.A", "b"], "doc": 'é\n"\x1f', "namespace": "x"},
    *[record() | {"doc": ""}, record() | {"doc": 1}, record() | {"aliases": "a"}, record() | {"aliases": ["a-b"]}],
    record(a=("int", {"z": 1, "aliases": ["c", "b"], "order": "DESCENDING", "default": 1, "doc": ""})),
    *[record(a=("int", {"order": it})) for it in ["ascending", "ignore", "up"]],
    *[ENUM | {"default": "A", "doc": "d", "x": 1, "aliases": ["G"]}, ENUM | {"default": "C"}, ENUM | {"default": 1}],
    *[ENUM | {"symbols": it} for it in [["A", "A"], ["a-b"], [1], "A"]],
    *[FIXED | {"size": -1}, FIXED | {"size": "4"}, FIXED | {"size": 0, "doc": "d", "aliases": ["G"], "x": 1}],
    *[typed("bytes", scale=2, precision=it, logicalType="decimal", a=1) for it in [4, 1, "4"]],
    *[typed("bytes", precision=4, scale=0, logicalType="decimal", a=1), typed("bytes", logicalType="decimal", a=1)],
    *[FIXED | {"a": 1, "precision": it, "logicalType": "decimal"} for it in [9, 10]],
    *[typed(kind, a=1, logicalType="timestamp-millis") for kind in ["long", "string"]],
    *[typed("int", a=1, logicalType="date"), typed("long", a=1, logicalType="local-timestamp-nanos")],
    typed("string", **{"logicalType": "uuid", "avro.java.string": "String"}),
    *[typed("string", logicalType=it, a=1) for it in ["uuid", "other"]],
    *[default("int", it) for it in ["x", None, 1.5, 1.0, 1 << 31]],
    *[default("long", it) for it in [1 << 40, 1 << 63]],
    *[default("double", it) for it in [1, 1e10, 0.0001, "NaN", "1.5", "x"]],
    *[default("float", 0.1), default("boolean", "true"), default("string", None), default("bytes", "\u00ff")],
    *[default(["null", "int"], it) for it in [None, 1, "null"]],
    *[default(["double", "null"], 1), default(ENUM, "C"), default(FIXED, "a"), default(FIXED, 1), default("null", 0)],
    *[default(["string", "null"], None), default(["null", "string"], "a"), default("float", 0.123456789)],
    *[default(typed("array", items="double"), it) for it in [[1], ["x"], {}]],
    *[default(typed("map", values="int"), it) for it in [{"b": 1, "a": 2}, {"a": None}]],
    *[default(INNER, it) for it in [{}, {"y": 1, "x": 2}, {"x": "a"}]],
    default(record("I", x=("int", {"default": 1})), {}),
    record(a=INNER, b=("I", {"default": {"x": "a"}})),
]
AVRO_TEXTS = [
    '{"type": "record", /* note */ "name": "R", "fields": []}',
    '// note\n"int"',
    '"int" "long"',
    '"int" // note',
    "int",
    '\ufeff"int"',
    '{"type": "int",}',
    "{'type': 'int'}",
    '{"type": "int", "a": 1, "b": 2, "a": 3}',
    '{"type": "int", "a": [1.50, 1e3, -0.0, 1E-7, 12345678.9, -0], "b": "\\/\\u00e9"}',
    '{"type": "int", "a": 123456789012345678901234567890}',
    '{"type": "int", "a": NaN}',
    '{"type": "int",\r\n "a": "line\nbreak"}',
]
DEFINED = {"definitions": {"a": TEXT}}
JSON: list[object] = [
    *[True, False, {}, [], "string", typed("text"), typed(["string", 1]), typed([]), typed(1), {"other": {"type": 1}}],
    *[TEXT | {"pattern": it} for it in ["(", "[a", "*a", "a{2,1}", "\\", "\\y", "[b-a]", "a)", "a{", "(?<1>a)", 1]],
    *[TEXT | {"pattern": it} for it in ["^(?!a)(?<=b)\\p{L}+\\1$", "(?<n>a)++[\\w-.]{1,}?\\/", "[]a]}", "\\Q(\\E"]],
    *[TEXT | {"pattern": it} for it in ["(?i)[a[b]]|", "[^\\u0000-\\u001f\\x7f-]", "a**", "[[]", "(?P<n>a)", "{a}"]],
    *[typed("integer", pattern="("), {"patternProperties": {"(": {}}}, TEXT | {"format": "x"}, TEXT | {"format": 1}],
    *[TEXT | {"maxLength": it} for it in ["1", 1.5, -1]],
    *[typed("number", minimum="1"), typed("number", exclusiveMinimum=True), typed("number", multipleOf=0)],
    *[DRAFT_4 | typed("number", minimum=1, exclusiveMinimum=it) for it in [True, 1]],
    *[opened(a=1), opened(a=None), opened(a=True), DRAFT_4 | opened(a=True), opened(a=TEXT | {"required": True})],
    *[opened() | {"required": it} for it in [True, [1], ["a", "a"]]],
    *[opened() | {"additionalProperties": "no"}, {"properties": []}, typed("array", items=1), {"enum": 1}],
    *[{"enum": []}, {"anyOf": {}}, {"anyOf": []}, {"not": 1}, {"if": 1}, {"title": 1}, {"description": None}],
    *[{"$id": 1}, {"dependencies": {"a": 1}}, typed("array", uniqueItems=1), {"readOnly": "yes"}, {"$schema": "urn:a"}],
    *[{"$ref": it} for it in ["#/nothing", "#", "other.json", 1, "#name"]],
    *[{"definitions": {"a": typed("text")}}, {"$ref": "#/definitions/a", "definitions": {"a": typed("text")}}],
    *[{"$ref": "#/$defs/a"} | DEFINED, {"$ref": "#/definitions/a", "$defs": {"a": TEXT}}],
    {"$ref": "#/definitions/a%20b~1c", "definitions": {"a b/c": TEXT}},
    opened(a={"$ref": "#name"}) | {"definitions": {"a": TEXT | {"$id": "#name"}}},
    *[opened(a={"$ref": "#/definitions/a"}) | {"$id": it} | DEFINED for it in ["urn:a", "shop://schemas/a.json"]],
    opened(a={"$ref": "a.json#/definitions/a"}) | {"$id": "shop://schemas/a.json"} | DEFINED,
    opened(a={"$ref": "b.json"}) | {"definitions": {"a": TEXT | {"$id": "b.json"}}},
    opened(a={"$ref": "http://json-schema.org/draft-07/schema#"}),
    *[MODERN | it for it in [typed("text"), TEXT | {"pattern": "("}, {"$ref": "#/nothing"}, {"items": [TEXT]}]],
    *[MODERN | it for it in [{"$defs": {"a": typed("text")}}, typed("integer", pattern="("), {"required": True}]],
    MODERN | opened(a={"$ref": "#name"}) | {"$defs": {"a": TEXT | {"$anchor": "name"}}},
    {"title": "é\n", "type": "object", "properties": {"b": TEXT, "a": {"enum": [{"z": 1, "y": None}]}}},
]
JSON_TEXTS = [
    '{"enum": [1.50, 1e3, -0.0, 1E-7, 0.000001, 12.5e1, 123456789012345678901234567890, -0, 1.0e+2]}',
    '{"title": "a", "type": "string", "title": "b"}',
    "{/* note */}",
    "{} {}",
    '{"default": NaN}',
    "{",
]
PROTO_3 = [
    *["", "package a.b;", "message {", "message M {", "message M {};;", "/* a", "other M {}"],
    'import "buf/validate/validate.proto"; ' + field("(buf.validate.field).string.min_len = 1"),
    'import "b.proto"; import weak "w.proto"; import public "p.proto"; import "a.proto"; import "b.proto";',
    *map(field, ["(my.option) = true", "other = 1", "default = 'a'", "json_name = 'b', deprecated = true"]),
    *map(field, ["(b) = -1.50, (a) = 0x1F, (c) = X, (d) = 1e3, (e) = 0.12345", r"(a) = 'é\'\t\x41\101' 'b'"]),
    *map(field, ["(a) = { z: 1 y { x: [1, 2] } w: [] v: ['a'] z: 2; [p.q]: E }", "(a) = {}", "(a) = [1, 'b']"]),
    *map(field, ["(a).b = 1, (a).c = 2", "(a).(b).c = 1", "(a) = { b: [{ c: 1 }, { c: true }] }", "", "a"]),
    *map(field, ["(a) = 1 (b) = 2", "(a) = -inf", "ctype = CORD, jstype = JS_STRING", "(.a.b) = 1", "a.b = 1"]),
    field("(confluent.field_meta).tags = 'a', (confluent.field_meta).tags = 'b', (confluent.field_meta).doc = 'd'"),
    field("(confluent.field_meta) = { rules: [{ name: 'n', expr: 'e' }], params: { key: 'k', value: 'v' } }"),
    *messages("int32 a = 1", "int32 a_b = 1; int32 aB = 2;", "google.protobuf.Timestamp a = 1;"),
    'import "google/protobuf/timestamp.proto"; message M { google.protobuf.Timestamp a = 1; }',
    'import "confluent/type/decimal.proto"; message M { confluent.type.Decimal a = 1; }',
    *messages("Nothing a = 1;", "map<string, Nothing> a = 1;", "required int32 a = 1;", "int32 a = 1; int32 b = 1;"),
    *messages("int32 a = 1; int32 a = 2;", "int32 a = 0;", "int32 a = 19000;", "int32 a = 0x10;", "int32 a = 010;"),
    *messages("int32 a = -1;", "int32 a = 1; reserved 1;", "reserved 1, 'a';", "reserved 5 to 5, 2 to max;"),
    *messages("map<double, M> a = 1;", "map<M, M> a = 1;", "repeated map<int32, M> a = 1;", "oneof o {}"),
    *messages("oneof o { repeated int32 a = 1; }", "int32 a-b = 1;", "oneof o { map<int32, M> a = 1; }"),
    *messages(
        "int32 message = 1; M option = 2;",
        "optional int32 c = 5; oneof p { option (x) = 1; M d = 4; M e = 3; } oneof o { M b = 2; } M a = 1;",
        "map<int32, N> my_map = 2; message N {} map<string, E> b = 1; enum E { A = 0; }",
        "repeated AEntry a = 1; message AEntry { option map_entry = true; string key = 1; M value = 2; }",
    ),
    "package a.b; message M { b.M c = 1; .a.b.M.N d = 2; message N { N e = 1; M f = 2; } } // end",
    'package io.confluent.shop; import "confluent/meta.proto"; ' + field("(.confluent.field_meta).doc = 'd'"),
    *messages("message N {} message N {}", "message N {} enum N { A = 0; }", "bool a = 1 [(a) = 1e+3];"),
    "message M { N a = 1; } package p; message N {}",
    *["message M {} message M {}", "enum E {}", "enum E { A = 1; }", "enum E { A = 0; B = 0; }"],
    *["package a; package b;", "enum E { A = 0; } enum F { A = 0; }", "service S { rpc A(No) returns (No); }"],
    "service S { option (a) = 1; rpc A(M) returns (M) {} } message M {} service T {}",
    """package p; import "google/protobuf/descriptor.proto"; option (p.z) = 1; option (rule).low = 1;
    option (rule).high = 2; option go_package = "g"; message Rule { int32 low = 1; int32 high = 2; }
    extend google.protobuf.FileOptions { int32 z = 5001; } extend google.protobuf.FileOptions { Rule rule = 5000; }""",
    "extend Nothing { int32 a = 1; } message M {}",
]
PROTO_2 = [
    RICH_PROTO,
    *messages(
        "int32 a = 1;",
        "repeated group Line = 2 { optional int32 b = 2; optional int32 a = 1; } optional int32 c = 1;",
        "optional bytes a = 1 [default = 'ab']; optional bool b = 2 [default = true];",
        "extensions 10, 4 to 6; extend M { optional M m = 5; }",
    ),
]
PROTO_TEXTS = [
    *messages("optional int32 a = 1;", "int32 a = 1;"),
    'edition = "2023"; message M { int32 a = 1; }',
    'syntax = "proto4";',
    "package p; syntax = 'proto3';",
    "// note\r\nsyntax = 'proto3';\r\n/** doc */ message M {\r\n  int32 a = 1; // note\r\n}\r\n",
    "\ufeffsyntax = 'proto3'; message M {}",
    "AAAA",
]
SCHEMAS: dict[str, list[Json]] = {
    "avro": [*map(avro, AVRO), *({"schema": it} for it in AVRO_TEXTS)],
    "json": [*map(json_schema, JSON), *({"schemaType": "JSON", "schema": it} for it in JSON_TEXTS)],
    "protobuf": [
        *map(proto, PROTO_3),
        *(proto(it, 2) for it in PROTO_2),
        *({"schemaType": "PROTOBUF", "schema": it} for it in PROTO_TEXTS),
    ],
}
