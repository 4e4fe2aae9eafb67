"""What the built-in producer sends with `input`, and what a mistake in it looks like. Needs kcat."""

import json
import re
import uuid
from datetime import datetime
from pathlib import Path

import pytest
from feeding import ORDER_AVRO, ORDER_PROTO, REGISTRY, Shop, producer

READ = "kcat -b kafka:9092 -C -t orders -e -q"
AVRO = {"avro": "order.avsc", "plain": True}
PROTO = {"protobuf": "order.proto", "schema_id": 7}


@pytest.fixture
def shop(tmp_path: Path) -> Shop:
    it = Shop(tmp_path)
    it.write({"order.avsc": ORDER_AVRO, "order.proto": ORDER_PROTO})
    return it


def test_a_consumer_reads_each_placeholder(shop: Shop) -> None:
    value = {"n": "{#id}", "text": "o-{id}", "uuid": "{uuid}", "seq": "{#seq}", "by": "c{key}", "at": "{time}"}
    value |= {"ms": "{#millis}", "sum": "{#random:-0.01..0.01}", "kind": '{choice:a"|b}', "span": "1s..2s"}
    given = {"value": value, "key": "{/by}", "keys": 3, "headers": {"trace": "{{id}}={id}"}}
    late = {"program": {"name": "migrate", "job": True, "run": ["sleep", "3"]}}
    shop.scenario(producer(given, records=40), late, verify={"run": ["sh", "-c", f"{READ} -J > read.jsonl"]})
    shop.trial("run")
    records = shop.written("read.jsonl")
    values = [json.loads(it["payload"]) for it in records]
    assert [(it["seq"], it["n"]) for it in values] == [(n, 710_000_000 + n) for n in range(1, 41)]
    for record, it in zip(records, values, strict=True):
        assert (record["key"], record["headers"]) == (it["by"], ["trace", f"{{id}}={it['n']}"])
        assert (it["text"], it["span"]) == (f"o-{it['n']}", "1s..2s")
        assert (uuid.UUID(it["uuid"]).version, it["uuid"][-9:]) == (4, str(it["n"]))
        assert round(datetime.fromisoformat(it["at"]).timestamp() * 1000) == it["ms"]
        assert abs(it["ms"] - record["ts"]) <= 1
    drawn = [{it[name] for it in values} for name in ("by", "sum", "kind")]
    assert drawn == [{"c1", "c2", "c3"}, {-0.01, 0, 0.01}, {'a"', "b"}]


@pytest.mark.parametrize(
    ("text", "sent"),
    [
        ('\ufeff{\r\n "z": 10.50,\r\n "id": 1\r\n}\r\n', '{"z":10.50,"id":710000001}, id in /id'),
        ('[{"id": "A-1", "a": [1, "],"]}, {"id": 2}]', '{"id":"A-710000001","a":[1,"],"]}, id in /id, first of 2'),
        ('{"userId":1,"orderId":2}\n\n{"orderId":3}', '{"userId":1,"orderId":710000001}, id in /orderId, first of 2'),
        (json.dumps({"a": {"id": str(uuid.UUID(int=5))}}), '{"a":{"id":"2a51bd81-7e57-4da7-8a00-add710000001"}}'),
        ('{"id":1,"ref":"{id}","path":"/{other}"}', '{"id":1,"ref":"710000001","path":"/{other}"}'),
        ("{id},é\r\n\r\n{id},b\r\n", "710000001,é, first of 2"),
    ],
)
def test_check_shows_the_first_sample(shop: Shop, text: str, sent: str) -> None:
    shop.write({"s": text})
    shop.scenario(producer({"samples": "s"}))
    assert f"feed sends: {sent}" in shop.trial("check")


MISTAKES: dict[str, tuple[str, dict[str, object]]] = {
    "s:2:9: invalid JSON": ('{"id":1}\n{"id":2,}', {"samples": "s"}),
    "s:3: no field looks like an id": ('[{"id":1},\n\n {"paid":2}]', {"samples": "s"}),
    "s:1: several fields look like an id (/a_id, /b_id)": ('{"a_id":1,"b_id":2}', {"samples": "s"}),
    "s:2: this text needs {id}": ("{id}\nhello", {"samples": "s"}),
    "s:2: this is not UTF-8": ("{id}\n\udcff", {"samples": "s"}),
    "s:2: the value has no field /c": ('{"id":1,"c":1}\n{"id":2}', {"samples": "s", "key": "{/c}"}),
    "s has no samples": ("\n", {"samples": "s"}),
    "s has more than 10000 samples": ("{id}\n" * 10_001, {"samples": "s"}),
    "s is larger than 4 MiB": ("x" * 5_000_000, {"samples": "s"}),
    "nested deeper than 64": ('{"a":' * 9999 + "1" + "}" * 9999, {"samples": "s"}),
    "shop/gone: No such file": ("", {"samples": "gone"}),
    "not a regular file": ("", {"samples": "."}),
    "no string or number at /b; its fields are /a": ("", {"value": {"a": 1}, "id": "/b"}),
    "unknown placeholder {uid}": ("", {"value": "{uid}"}),
    "needs a rising range": ("", {"value": "{id} {random:9..1}"}),
    "the id cannot be told from the digits": ("", {"value": "{key}{id}"}),
    "remove the #": ("", {"value": {"id": "{#uuid}"}}),
    "`value` and `samples` exclude": ("", {"value": "{id}", "samples": "s"}),
    "`schema_header` needs a producer with a schema": ("", {**AVRO, "schema_header": True}),
    "there is no registry": ("", {"avro": "order.avsc"}),
    '"OLD", expected one of NEW, PAID': ("", {**AVRO, "value": {"id": 1, "state": "{choice:NEW|OLD|PAID}"}}),
    "s:2: the value does not fit order.avsc: /x is unknown": ('{"id":1}\n{"id":1,"x":1}', {**AVRO, "samples": "s"}),
    "cannot hold nine digits": (ORDER_AVRO.replace("long", "float"), {**AVRO, "avro": "s"}),
    "s:2:15: ": ('syntax = "proto3";\nmessage A { x }', {**PROTO, "protobuf": "s"}),
    "error: s: it is nested more": ("option (a) = " + "{a:" * 999, {**PROTO, "protobuf": "s"}),
    "import 'b.proto' not found": ('import "b.proto";', {**PROTO, "protobuf": "s"}),
    "error: s: expected": ("message A {", {**PROTO, "protobuf": "s"}),
    "does not fit order.proto: /tags": ("", {**PROTO, "value": {"id": 1, "tags": 1}}),
    "has no message Oder; it has Order": ("", {**PROTO, "message": "Oder"}),
}


@pytest.mark.parametrize("error", MISTAKES)
def test_check_finds_a_mistake(shop: Shop, error: str) -> None:
    text, given = MISTAKES[error]
    shop.write({"s": text})
    shop.scenario(producer(given))
    assert re.search(re.escape(error) + r".*it\.scenario\.json:\d\d", shop.trial("check", 2))


@pytest.mark.parametrize(("schema", "file"), [(AVRO, "order.avsc"), (PROTO, "order.proto"), ({}, "s")])
def test_a_replay_is_identical_until_a_file_changes(shop: Shop, schema: dict[str, object], file: str) -> None:
    shop.write({"s": json.dumps({"tags": {f"shelf/1/{n}": n + 1 for n in range(12)}, "id": 1})})
    shop.scenario(producer({**schema, "samples": "s"}, records=5))
    shop.trial("run")
    assert re.search(r"[0-9a-f] identical to the recording", shop.trial("replay", what="out/latest"))
    text = (shop.folder / "shop" / file).read_text()
    shop.write({file: text.replace('"NEW"}', '"PAID"}').replace("id = 2", "id = 3").replace(": 12", ": 13")})
    assert f"{file} has changed" in shop.trial("replay", what="out/latest")


def test_the_ledger_tells_values_with_equal_beginnings_apart(shop: Shop) -> None:
    given = {"value": "2026/01 " + "x" * 200 + " {id}"}
    cut = {"network_partition": {"sides": [["leader:orders-0"], ["all:controllers", "followers:orders-0"]]}}
    faults = [{"id": "cut", "when": {"at": "4s"}, "do": cut, "for": "15s"}]
    phases = {"chaos": "20s", "settle": "20s"}
    for acks, code, told in [("all", 0, "41 acknowledged;"), ("1", 1, "31 lost"), ("0", 1, "id 710000009 to orders-0")]:
        feed = producer(given, acks=acks, rate="2/s")
        shop.scenario(feed, brokers=3, faults=faults, phases=phases, require=["no_loss"])
        assert told in shop.trial("run", code)


def test_a_program_may_copy_the_values(shop: Shop) -> None:
    copy = {"name": "app", "run": ["sh", "-c", f"sleep 3; {READ} | kcat -b kafka:9092 -P -t copies"]}
    count = f"test $({READ.replace('orders', 'copies')} | sort -u | wc -l) = 10"
    feeds = producer({"value": "x" * 200 + " {id}"}, records=5, count=2)
    shop.scenario(feeds, {"program": copy}, verify={"run": ["sh", "-c", count]}, require=["no_loss", "no_gaps"])
    assert "PASS" in shop.trial("run")


def test_ids_are_found_in_each_encoding(shop: Shop) -> None:
    shop.write({"uuid.avsc": '{"type": "fixed", "name": "Id", "size": 16, "logicalType": "uuid"}'})
    inputs = [
        {"value": "{uuid} at 00:00:01.710000555 in c0ffee710000556abcdef"},
        {"value": '"{uuid}"', "avro": "uuid.avsc", "plain": True},
        {"avro": "order.avsc"},
        {"protobuf": "order.proto", "subject": "proto"},
        AVRO,
        PROTO,
    ]
    feeds = [producer(it, f"feed{nth}", records=3) for nth, it in enumerate(inputs)]
    rules = [{"from": f"feed{nth}", "topic": "copies", "exactly_once": True} for nth in range(len(feeds))]
    shop.write({"copying.py": (Path(__file__).parent / "programs/copying.py").read_text()})
    app = {"program": {"name": "app", "run": ["python", "copying.py"]}}
    shop.scenario(*feeds, REGISTRY, app, verify={"arrives": rules})
    assert shop.trial("run").count("all 3 ") == len(feeds)
    shop.scenario(*feeds[2:4], REGISTRY, app, verify={"arrives": [{**it, "id": "/id"} for it in rules[2:4]]})
    assert "PASS" in shop.trial("run")


def test_a_schema_may_be_named_in_a_header(shop: Shop) -> None:
    inputs = [{"avro": "order.avsc"}, {"protobuf": "order.proto", "subject": ":.shop:proto"}]
    feeds = [producer({**it, "schema_header": True}, f"feed{nth}", records=3) for nth, it in enumerate(inputs)]
    rules = [{"from": f"feed{nth}", "topic": "copies", "id": "/id"} for nth in range(len(feeds))]
    shop.write({"copying.py": (Path(__file__).parent / "programs/copying.py").read_text()})
    app = {"program": {"name": "app", "run": ["python", "copying.py"]}}
    shop.scenario(*feeds, REGISTRY, app, verify={"arrives": rules})
    assert "as Avro with schema GUID" in shop.trial("check")
    assert shop.trial("run").count("all 3 ") == len(feeds)
