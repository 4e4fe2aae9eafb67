"""Confluent's deserializers read what the built-in producer sends. Needs protoc and the extras of confluent-kafka."""

import json
import subprocess
import sys
from pathlib import Path

from feeding import REGISTRY, Shop, producer

DECIMAL = {"type": "bytes", "logicalType": "decimal", "precision": 6, "scale": 2}
LINE = {"type": "record", "name": "Line", "fields": [{"name": "next", "type": ["null", "Line"], "default": None}]}
# A type, a sample, and what a consumer reads.
AVRO_FIELDS: list[tuple[object, object, object]] = [
    ("int", "{id}", 710000001),
    ({"type": "string", "logicalType": "uuid"}, "{uuid}", "2a51bd81-7e57-4da7-8a00-add710000001"),
    ("long", -(2**63), -(2**63)),
    ("float", 1.5, 1.5),
    ("double", 3, 3.0),
    ("boolean", True, True),
    ("string", "é€", "é€"),
    ("bytes", "ÿ", r"b'\xff'"),
    ({"type": "fixed", "name": "Two", "size": 2}, "ab", "b'ab'"),
    ({"type": "enum", "name": "State", "symbols": ["A", "B"]}, "B", "B"),
    ({"type": "array", "items": DECIMAL}, [0, 1.28, "-1.29", -1.28], ["0.00", "1.28", "-1.29", "-1.28"]),
    ({**DECIMAL, "type": "fixed", "name": "Sum", "size": 8}, -10.5, "-10.50"),
    ({"type": "int", "logicalType": "date"}, 1, "1970-01-02"),
    ({"type": "long", "logicalType": "timestamp-millis"}, 1000, "1970-01-01 00:00:01+00:00"),
    ({"type": "array", "items": ["null", "long", "string"]}, [None, 1, "1", {"string": "a"}], [None, 1, "1", "a"]),
    ({"type": "map", "values": {"type": "array", "items": "State"}}, {"a": [], "b": ["A"]}, {"a": [], "b": ["A"]}),
    (LINE, {"next": {"sales.Line": {}}}, {"next": {"next": None}}),
]
PROTO = """syntax = "proto3";
package sales;
import "common/money.proto";
import "google/protobuf/any.proto";
import "google/protobuf/struct.proto";
import "google/protobuf/timestamp.proto";
message Ping { int32 id = 1; }
message Events {
  message Other {}
  message Order {
    string order_id = 1;
    map<string, Money> prices = 2;
    repeated sint32 counts = 3;
    google.protobuf.Timestamp at = 4;
    google.protobuf.Any more = 5;
    google.protobuf.Struct free = 6;
  }
}
"""


def test_confluents_deserializers_read_all_formats(tmp_path: Path) -> None:
    shop, letters = Shop(tmp_path), {it: it for it in "abcdefgh"}
    types, sample, expected = ({f"f{n}": it[part] for n, it in enumerate(AVRO_FIELDS)} for part in range(3))
    fields = [{"name": name, "type": it} for name, it in types.items()]
    order = {
        "orderId": "A-1",
        "prices": {it: {"cents": 5} for it in letters},
        "counts": [-1, 2],
        "at": "2026-01-01T00:00:00Z",
        "more": {"@type": "type.googleapis.com/google.protobuf.Struct", "value": letters},
        "free": letters,
    }
    protos = {"sales/order.proto": PROTO, "common/money.proto": 'syntax="proto3"; message Money { int32 cents = 1; }'}
    shop.write(protos)
    shop.write(
        {
            "order.avsc": json.dumps({"type": "record", "name": "Order", "namespace": "sales", "fields": fields}),
            "order.json": '{"type": "object", "required": ["id"]}',
            "read.py": (Path(__file__).parent / "programs/deserializing.py").read_text(),
        }
    )
    subprocess.run(["protoc", "--python_out=.", *protos], cwd=tmp_path / "shop", check=True)
    inputs: dict[str, dict[str, object]] = {
        "avro": {"avro": "order.avsc", "value": sample},
        "json": {"json_schema": "order.json", "subject": "json"},
        "first": {"protobuf": "sales/order.proto", "subject": "proto"},
        "nested": {"protobuf": "sales/order.proto", "subject": "proto", "message": "Order", "value": order},
    }
    inputs |= {f"{name}-header": inputs[name] | {"schema_header": True} for name in ("json", "first")}
    feeds = [producer({**it, "key": name}, name, records=2 if name == "nested" else 1) for name, it in inputs.items()]
    shop.scenario(*feeds, REGISTRY, verify={"run": [sys.executable, "read.py", "7"]})
    shop.trial("run")
    read = shop.written("read.jsonl")
    assert {kind: value for kind, value, _ in read} == {
        "avro": expected,
        "json": {"id": 711000001},
        "first": {"id": 712000001},
        "nested": {**order, "orderId": "A-713000002"},
        "json-header": {"id": 714000001},
        "first-header": {"id": 715000001},
    }
    one, other = (bytes.fromhex(raw) for kind, _, raw in read if kind == "nested")
    assert one[5:8] == bytes([4, 2, 2]), "the second message in the second one"
    assert one.replace(b"713000001", b"713000002") == other, "maps have a fixed order"
