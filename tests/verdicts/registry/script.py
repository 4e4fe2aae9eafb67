"""The requests that exercise the REST API, in order. A third word names the body."""

import json

from .bodies import INNER, ONE, TEXT, TWO, ZERO, avro, json_schema, opened, properties, proto, record, reference

LEVELS = ["NONE", "BACKWARD", "FORWARD", "FULL", "BACKWARD_TRANSITIVE", "FORWARD_TRANSITIVE", "FULL_TRANSITIVE", "SOME"]
OTHER = avro(record(a="string"))
ORDER = 'import "i.proto"; message O { I i = 1; }'
PAIR = record(i="I", j="J")
BODIES: dict[str, object] = {
    "one": ONE,
    "one-indented": {"schema": json.dumps(record(a="int"), indent=2, sort_keys=True)},
    "one-lower": ONE | {"schemaType": "avro", "unknown": 1},
    "one-doc": avro(record(a="int") | {"doc": "d"}),
    "two": TWO,
    "three": avro(record(a="int", b="int")),
    "four": avro(record(a="int", b=ZERO, c=ZERO)),
    "long": avro(record(a="long")),
    "other": OTHER,
    "props-xy": avro(record(a="int") | {"x": 1, "y": 2}),
    "props-yx": avro(record(a="int") | {"y": 2, "x": 1}),
    "json": json_schema(TEXT),
    "json-ab": json_schema(opened(a=TEXT, b=TEXT)),
    "json-ba": json_schema(opened(b=TEXT, a=TEXT)),
    "json-a": json_schema(opened(a=TEXT)),
    "json-dollars": json_schema(opened(**{"$$a": TEXT})),
    "json-outer": json_schema(opened(a={"$ref": "j.json"}), references=reference("j.json", "j")),
    "json-part": json_schema({"$ref": "ab.json#/properties/a"}, references=reference("ab.json", "ab")),
    "json-relative": json_schema(
        opened(a={"$ref": "j.json"}) | {"$id": "shop://schemas/order.json"}, references=reference("j.json", "j")
    ),
    "inner": avro(INNER),
    "inner-j": avro(record("J", e=record("K"))),
    "outer": avro(record(i="I"), references=reference("I", "inner")),
    "outer-latest": avro(record(i="I"), references=reference("I", "inner", -1)),
    "outer-inline": avro(record(i=INNER)),
    "outer-both": avro(record(i=INNER), references=reference("I", "inner")),
    "outer-union": avro(["I", "J"], references=reference("I", "inner") + reference("J", "inner-j")),
    "outer-nested": avro(record(k="K"), references=reference("J", "inner-j")),
    "outer-ji": avro(PAIR, references=reference("J", "inner-j") + reference("I", "inner")),
    "outer-ij": avro(PAIR, references=reference("I", "inner") + reference("J", "inner-j")),
    "outer-across": avro(record(i="I"), references=reference("I", ":.a:inner")),
    "half-reference": avro(record(i="I"), references=[{"name": "I"}]),
    "item": proto("message I { int32 x = 1; }"),
    "item-changed": proto("message I { string x = 1; }"),
    "order": proto(ORDER, references=reference("i.proto", "item")),
    "order-changed": proto(ORDER, references=reference("i.proto", "item", 2)),
    "order-public": proto('import public "i.proto";', references=reference("i.proto", "item")),
    "dangling": proto(ORDER, references=reference("i.proto", "none")),
    "proto-12": proto("package p; message M { N a = 1; map<string, N> b = 2; } message N {}"),
    "proto-21": proto("package p; message M { map<string, p.N> b = 2; .p.N a = 1; } message N {}"),
    "proto-clash": proto("message M { int32 a = 1; int32 b = 1; }"),
    "proto-options": proto("option (x) = 1; message M { int32 a = 1 [(y) = 2, deprecated = true]; }"),
    "no-json": {"schema": "{"},
    "bad-default": avro(record(a=("int", {"default": "x"}))),
    "bad-name": avro(record("a-b")),
    "xml": avro("int", schemaType="XML"),
    "nothing": {},
    "text": "text",
    "one-v1": ONE | {"metadata": properties(major="1")},
    "two-v1": TWO | {"metadata": properties(major="1", owner="a")},
    "other-v1": OTHER | {"metadata": properties(major="1")},
    "other-v2": OTHER | {"metadata": properties(major="2")},
    "only-metadata": {"metadata": {"tags": {"R.a": ["b", "a"]}, "properties": {"n": 1}, "sensitive": ["z", "y"]}},
    "no-metadata": OTHER | {"metadata": {}},
    "reserves-b": ONE | {"metadata": properties(**{"confluent:reserved": "b, c"})},
    "reserves-c": ONE | {"metadata": properties(**{"confluent:reserved": "c"})},
    "one-says-1": ONE | {"metadata": properties(**{"confluent:version": "1"})},
    "one-as-1": ONE | {"version": 1},
    "two-as-2": TWO | {"version": 2},
    "two-as-9": TWO | {"version": 9},
    "one-as-latest": ONE | {"version": -1},
    "one-700": ONE | {"id": 700, "version": 7},
    "two-700": TWO | {"id": 700},
    "two-650": TWO | {"id": 650, "version": 3},
    "other-7": OTHER | {"id": 651, "version": 7},
    "normalize": {"normalize": True},
    "clear": {"compatibility": None},
    "lower": {"compatibility": "full", "unknown": 1},
    "alias": {"alias": "s"},
    "group": {"compatibilityGroup": "major"},
    "defaults": {"defaultMetadata": properties(major="0", team="a"), "overrideMetadata": properties(owner="b")},
    "lenient": {"compatibilityPolicy": "LENIENT"},
    "validate": {"validateFields": True},
    "unvalidated": {"validateNewSchemas": False},
    "no-mode": {"mode": None},
    **{it: {"compatibility": it} for it in LEVELS},
    **{it: {"mode": it} for it in ["READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT", "ANY", "readonly"]},
}
# GUID stands for the GUID in the last response that had one.
SCRIPT = """
GET /, GET /subjects, GET /schemas/types, GET /config, GET /mode, GET /contexts, GET /schemas/ids/1, GET /schemas/ids/x
GET /subjects/s/versions, GET /subjects/s/versions/1, POST /subjects/s one, DELETE /subjects/s, GET /config/s
POST /subjects/s/versions one, POST /subjects/s/versions one-indented, POST /subjects/a%2Eb/versions one
GET /schemas/guids/GUID, GET /schemas/guids/GUID/ids, GET /schemas/guids/x, GET /schemas/guids/x/ids
POST /subjects/s/versions one-lower, POST /subjects/s/versions two, POST /subjects/s/versions other
POST /subjects/s/versions json, POST /subjects/s one, POST /subjects/s other, POST /subjects/s one-doc, GET /subjects
GET /subjects/s/versions, GET /subjects/s/versions/1, GET /subjects/s/versions/latest, GET /subjects/s/versions/-1
GET /subjects/s/versions/9, GET /subjects/s/versions/0, GET /subjects/s/versions/x, GET /subjects/s/versions/2/schema
GET /schemas/ids/2, GET /schemas/ids/2?subject=s, GET /schemas/ids/2?subject=none, GET /schemas/ids/2/schema
GET /schemas/ids/1/versions, GET /schemas/ids/1/subjects, GET /schemas/ids/2?fetchMaxId=true
GET /schemas/ids/9/versions, GET /schemas, GET /schemas?subjectPrefix=s&latestOnly=true, GET /schemas?latestOnly=true
GET /schemas?offset=1&limit=1, GET /subjects?subjectPrefix=a, GET /subjects?limit=1, GET /subjects?limit=0
GET /subjects?offset=1, GET /subjects/, GET /config/s?defaultToGlobal=true, PUT /config/s SOME
PUT /config/s BACKWARD_TRANSITIVE, GET /config/s, POST /subjects/s/versions three, PUT /config/s FULL
POST /subjects/s/versions three, DELETE /config/s, DELETE /config/s
POST /compatibility/subjects/s/versions/1 three, POST /compatibility/subjects/s/versions/9 three
POST /compatibility/subjects/s/versions/1?verbose=true three, POST /compatibility/subjects/s/versions?verbose=true two
POST /compatibility/subjects/new/versions/latest one, POST /compatibility/subjects/s/versions/1 no-json
POST /compatibility/subjects/s/versions/1?verbose=true no-json, POST /compatibility/subjects/new/versions one
POST /compatibility/subjects/s/versions/1?verbose=true json, POST /compatibility/subjects/s/versions/1 nothing
PUT /config NONE, GET /config, POST /subjects/s/versions other, PUT /config BACKWARD
DELETE /subjects/s/versions/4?permanent=true, DELETE /subjects/s/versions/4, DELETE /subjects/s/versions/4
GET /subjects/s/versions, GET /subjects/s/versions?deleted=true, GET /subjects/s/versions/4, GET /schemas/ids/4
GET /subjects/s/versions?deletedOnly=true, GET /subjects/s/versions?deletedAsNegative=true
GET /subjects/s/versions/latest?deleted=true, GET /schemas/ids/4/versions, GET /schemas/ids/4/versions?deleted=true
GET /subjects/s/versions/4?deleted=true, POST /subjects/s other, POST /subjects/s?deleted=true other
DELETE /subjects/s/versions/4?permanent=true, GET /schemas/ids/4, DELETE /subjects/s/versions/latest
DELETE /subjects/s/versions/latest?permanent=true, DELETE /subjects/s/versions/9, DELETE /subjects/none/versions/1
DELETE /subjects/s?permanent=true, DELETE /subjects/s, DELETE /subjects/s, GET /subjects, GET /subjects?deleted=true
GET /subjects?deletedOnly=true, GET /schemas?deleted=true&subjectPrefix=s, DELETE /subjects/s/versions/latest
GET /subjects/s/versions, GET /schemas/ids/2, PUT /config/s FULL, DELETE /subjects/s?permanent=true, GET /config/s
GET /subjects?deleted=true, POST /subjects/s/versions one, DELETE /subjects/s, POST /subjects/s/versions one
DELETE /subjects/s, POST /subjects/s/versions one, GET /subjects/s/versions?deleted=true, POST /subjects/s/versions two

POST /subjects/j/versions json, GET /subjects/j/versions/1, POST /subjects/j json, POST /subjects/jo/versions json-outer
POST /subjects/ab/versions json-ab, POST /subjects/jp/versions json-part, POST /subjects/jr/versions json-relative
POST /subjects/item/versions item, POST /subjects/order/versions order, GET /subjects/order/versions/1
GET /subjects/order/versions/1?format=serialized, GET /subjects/order/versions/1/schema
GET /subjects/item/versions/1/referencedby, DELETE /subjects/item, DELETE /subjects/item/versions/1
POST /subjects/item/versions?force=true item-changed, POST /subjects/order/versions order-changed
POST /subjects/public/versions order-public, POST /compatibility/subjects/public/versions/1?verbose=true item-changed
GET /subjects/public/versions/1?format=serialized, POST /subjects/public item
POST /subjects/inner/versions inner, POST /subjects/outer/versions outer, GET /subjects/outer/versions/1
GET /subjects/outer/versions/1?format=resolved, POST /subjects/outer outer-latest, POST /subjects/outer outer-inline
POST /subjects/both/versions outer-both, POST /subjects/inner-j/versions inner-j
POST /subjects/union/versions outer-union, POST /subjects/nested/versions outer-nested
POST /subjects/ij/versions?normalize=true outer-ji, POST /subjects/ij outer-ij, POST /subjects/ij outer-ji
DELETE /subjects/order, GET /subjects/item/versions/1/referencedby, DELETE /subjects/public, DELETE /subjects/item
GET /subjects/item/versions/1/referencedby?deleted=true, DELETE /subjects/item?permanent=true
POST /subjects/x/versions order, POST /subjects/order?deleted=true order, POST /subjects/x/versions half-reference
POST /subjects/x/versions dangling, POST /subjects/x/versions no-json, POST /subjects/x/versions xml
POST /subjects/x/versions nothing, POST /subjects/x/versions text, POST /subjects/x/versions, POST /subjects/s no-json
POST /subjects/x no-json, POST /subjects/s bad-default, POST /subjects/s nothing
POST /subjects/__GLOBAL/versions one, PUT /subjects/x/versions one, GET /subjects/s, GET /nothing
GET /associations/resources/-/orders?resourceType=topic&associationType=value, GET /associations/subjects/s

POST /subjects/np/versions proto-12, POST /subjects/np proto-21, POST /subjects/np?normalize=true proto-12
POST /subjects/nq/versions?normalize=true proto-12, POST /subjects/nq?normalize=true proto-21
POST /subjects/nq proto-12, POST /subjects/nq?normalize=true&format=serialized proto-21
POST /subjects/nq/versions?format=serialized proto-21
POST /subjects/ab json-ba, POST /subjects/ab/versions json-ba, PUT /config/nj normalize, GET /config/nj
POST /subjects/nj/versions json-ba, POST /subjects/nj/versions json-ab, POST /subjects/nj json-ba
POST /subjects/na/versions props-yx, POST /subjects/na/versions props-xy, POST /subjects/nb/versions props-xy
POST /subjects/po/versions proto-options, GET /subjects/po/versions/1?format=ignore_extensions

POST /subjects/m/versions one-v1, POST /subjects/m/versions two, POST /subjects/m one, POST /subjects/m two
POST /subjects/m/versions two-v1, POST /subjects/m/versions other-v2, PUT /config/m group
POST /subjects/m/versions other-v2, POST /subjects/m/versions other-v1, GET /subjects/m/metadata?key=major&value=1
GET /subjects/m/metadata?key=major&value=3, GET /subjects/m/metadata?key=major&key=owner&value=1&value=a
GET /subjects/none/metadata?key=a&value=b, GET /subjects/m/metadata, GET /schemas/guids/GUID
POST /subjects/m/versions only-metadata, DELETE /subjects/m/versions/4
GET /subjects/m/metadata?key=major&value=2, GET /subjects/m/metadata?key=major&value=2&deleted=true
POST /subjects/m/versions no-metadata, PUT /config/d defaults, POST /subjects/d/versions one
POST /subjects/d/versions one, POST /subjects/d one, POST /subjects/d/versions two-v1, POST /subjects/d one
GET /config/d?defaultToGlobal=true, POST /subjects/v/versions one-as-1, POST /subjects/v/versions one
POST /subjects/v/versions two-as-9, POST /subjects/v/versions two-as-2, POST /subjects/v/versions one-as-latest
POST /subjects/v/versions one-as-latest, POST /subjects/v one, POST /subjects/v one-says-1
POST /subjects/v/versions four, POST /subjects/a.b one-says-1
PUT /config/r validate, POST /subjects/r/versions reserves-b, POST /subjects/r/versions two
POST /subjects/r/versions reserves-c, PUT /config/rp validate, POST /subjects/rp/versions proto-clash
POST /subjects/rp/versions json-dollars, PUT /config/u unvalidated, POST /subjects/u/versions bad-default
POST /compatibility/subjects/u/versions bad-name, PUT /config/l lenient, POST /subjects/l/versions json-a
POST /subjects/l/versions json-ab, PUT /config/l lower, PUT /config/l clear, GET /config/l, PUT /config/l nothing
PUT /config/al alias, GET /subjects/al/versions, GET /subjects/al/versions/latest, POST /subjects/al/versions four
GET /config/al, POST /compatibility/subjects/al/versions other
GET /schemas?aliases=true&subjectPrefix=al&latestOnly=true
POST /subjects/t/versions one, POST /subjects/t/versions two, PUT /config/t FORWARD, POST /subjects/t/versions long
POST /subjects/t/versions three, PUT /config/t FULL_TRANSITIVE
POST /compatibility/subjects/t/versions?verbose=true long, PUT /config/t FORWARD_TRANSITIVE
POST /compatibility/subjects/t/versions?verbose=true one-doc

GET /mode/i, GET /mode/i?defaultToGlobal=true, PUT /mode/i ANY, POST /subjects/i/versions one-700, PUT /mode/i IMPORT
POST /subjects/i/versions one, POST /subjects/i/versions one-700, POST /subjects/i/versions one-700
POST /subjects/i/versions two-700, POST /subjects/i/versions two-650, GET /subjects/i/versions, PUT /mode/i readonly
GET /mode/i, POST /subjects/i/versions one, POST /subjects/i/versions four, DELETE /subjects/i, PUT /config/i FULL
DELETE /subjects/i/versions/7, PUT /mode/i IMPORT, PUT /mode/i?force=true IMPORT, POST /subjects/i/versions other-7
GET /subjects/i/versions/7, DELETE /mode/i, DELETE /mode/i, POST /subjects/i/versions other-v1, PUT /mode IMPORT
PUT /mode/i READWRITE, PUT /mode READONLY_OVERRIDE, GET /mode/i?defaultToGlobal=true, POST /subjects/new/versions one
PUT /mode/i no-mode, GET /mode/i, DELETE /mode, GET /mode, DELETE /mode, DELETE /config, DELETE /config

POST /subjects/:.a:s/versions other, POST /contexts/.a/subjects/s/versions json-a
POST /contexts/b/subjects/s/versions two, GET /schemas/guids/GUID/ids, GET /contexts, GET /contexts?contextPrefix=.b
GET /subjects?subjectPrefix=:.a:, GET /contexts/.a/subjects, GET /subjects?subjectPrefix=:*:s
GET /subjects?subjectPrefix=&limit=2, GET /subjects?limit=3, GET /contexts/.a/schemas
GET /schemas?subjectPrefix=:*:s&limit=3, GET /contexts/.a/schemas/ids/1, GET /contexts/./config
GET /schemas/ids/1?subject=:.b:, GET /schemas/ids/1?subject=:.b:s, GET /schemas/ids/2?subject=:.b:s
GET /contexts/.a/schemas/ids/1/versions, GET /contexts/.a/schemas/ids/1?fetchMaxId=true, GET /subjects/:.:s/versions
POST /subjects/:.a:only/versions inner-j, GET /contexts/.b/schemas/guids/GUID, GET /schemas/ids/2?subject=only
GET /subjects/only/versions/1, GET /subjects/only/versions, POST /subjects/only inner-j, POST /subjects/:.b:only inner-j
POST /subjects/:.a:outer/versions outer, POST /subjects/:.a:inner/versions inner
POST /subjects/:.a:outer/versions outer, GET /subjects/:.a:outer/versions/1?referenceFormat=qualified
POST /subjects/:.b:outer/versions outer-across, GET /subjects/:.a:inner/versions/1/referencedby
DELETE /subjects/:.a:inner, GET /contexts/.a/config, PUT /config NONE, GET /config/:.a:s?defaultToGlobal=true
PUT /contexts/.a/config FULL, GET /config/:.a:, GET /contexts/.a/config/s?defaultToGlobal=true
PUT /config/:.__GLOBAL: FORWARD, GET /config/:.b:s?defaultToGlobal=true, DELETE /config, GET /config
GET /config?defaultToGlobal=true, DELETE /config/:.__GLOBAL:, GET /config/:.__GLOBAL:
PUT /contexts/.a/mode READONLY, POST /subjects/:.a:new/versions one, POST /subjects/:.b:new/versions one
PUT /mode/:.a:s READWRITE, DELETE /mode/:.a:?recursive=true, GET /mode/:.a:s, PUT /mode/:.a: IMPORT
PUT /mode/:.c: IMPORT, POST /subjects/:.c:s/versions one-700, DELETE /contexts/.c, DELETE /subjects/:.c:s
DELETE /subjects/:.c:s?permanent=true, DELETE /contexts/.c, GET /contexts, GET /contexts/a:b/subjects
POST /subjects/:.__GLOBAL:s/versions one, POST /contexts/.a/compatibility/subjects/s/versions/latest one
GET /contexts/.a/subjects/:.b:s/versions
"""


def requests() -> list[tuple[str, object]]:
    """Each request's line and its body."""
    words = [line.split() for line in SCRIPT.replace(", ", "\n").splitlines() if line]
    return [(f"{method} {target}", BODIES[body[0]] if body else None) for method, target, *body in words]
