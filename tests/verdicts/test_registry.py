"""The schema registry of `trial serve`: its REST API, its log and its file."""

import base64
import json
import os
import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest
from registry.compare import BODIES, TEXT, avro, call, closed, json_schema, proto, record, reference, responses, typed

ONE, TWO = BODIES["one"], BODIES["two"]
# Where Trial follows Confluent's registry, and Karapace responds otherwise.
UNLIKE_KARAPACE = {
    "12 GET /config/s": "404 40408",
    "41 DELETE /config/s": {"compatibilityLevel": "FULL"},
    "44 POST /compatibility/subjects/new/versions/latest one": True,
    "61 GET /schemas/ids/4": "404 40403",  # after a hard delete
    "95 POST /subjects/x/versions xml": "422 42201",
    "96 POST /subjects/x/versions bad-default": "422 42201",
    "json-required BACKWARD": False,
    "json-multiple FORWARD": False,
    "protobuf-other-message BACKWARD": False,
    "protobuf-other-message FORWARD": False,
}
RICH_PROTO = """package shop; import "confluent/meta.proto"; import "google/type/money.proto";
option java_package = "a\\"b"; option optimize_for = SPEED;
message Order {
  reserved 20 to 29; reserved "old"; extensions 100 to max;
  required string order_id = 2 [default = "\\n", (confluent.field_meta) = { tags: ["PII", "ID"]
    params: [{key: "c", value: "3"}, {key: "a", value: "1"}, {key: "b", value: "2"}] }];
  map<string, google.type.Money> prices = 1 [json_name = "cost"];
  oneof payment { bytes card = 3 [default = "\\xff"]; State state = 4; }
  repeated group Line = 5 { repeated sint32 sizes = 1 [packed = true]; }
  enum State { NEW = 1; OLD = -1 [deprecated = true]; }
}
extend Order { optional double weight = 100 [default = 1.5]; }
service Shop { rpc Buy(stream Order) returns (Order); }"""


@dataclass
class Served:
    url: str
    process: subprocess.Popen[str]
    log: list[str] = field(default_factory=list)

    def ok(self, line: str, body: object = None) -> Any:
        status, response = call(self.url, line, body)
        assert status == 200, response
        return response

    def rejects(self, line: str, body: object, code: int, why: str = "") -> None:
        status, response = call(self.url, line, body)
        assert (status, response.get("error_code")) == (int(str(code)[:3]), code), response
        assert why in response["message"]


def command(data: Path, option: str = "--schema-registry") -> list[str]:
    small = ["--set=topology.brokers=1", "--set=topology.controllers=1"]
    return [os.environ["TRIAL"], "serve", "--for-tests", *small, f"--data={data}", option]


@contextmanager
def serve(data: Path) -> Iterator[Served]:
    """The log is filled at the end."""
    with subprocess.Popen(command(data), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdin
        assert process.stdout
        events = map(json.loads, process.stdout)
        served = Served(next(it for it in events if it["event"] == "ready")["schema_registry"], process)
        yield served
        process.stdin.close()
        served.log += [it["text"] for it in events if it["text"].startswith("schema registry: ")]


@pytest.fixture(scope="module")
def it(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Served]:
    with serve(tmp_path_factory.mktemp("data")) as served:
        yield served


def test_responses_are_those_of_karapace(tmp_path: Path) -> None:
    karapace = json.loads((Path(__file__).parent / "registry/karapace.json").read_text())
    with serve(tmp_path) as it:
        ours = responses(it.url)
    assert ours.keys() == karapace.keys()
    assert {key: value for key, value in ours.items() if value != karapace[key]} == UNLIKE_KARAPACE


def test_only_acknowledged_changes_survive_a_kill(tmp_path: Path) -> None:
    with serve(tmp_path) as it:
        it.ok("POST /subjects/a/versions", ONE)
        it.ok("PUT /config/a", BODIES["FULL"])
        (tmp_path / "schema-registry.tmp").mkdir()
        it.rejects("POST /subjects/lost/versions", TWO, 50001, "cannot write")
        (tmp_path / "schema-registry.tmp").rmdir()
        it.ok("POST /subjects/b/versions", TWO)
        it.ok("DELETE /subjects/b")
        it.ok("DELETE /subjects/b?permanent=true")
        it.process.kill()
    with serve(tmp_path) as it:
        assert it.ok("GET /subjects?deleted=true") == ["a"]
        assert it.ok("GET /config/a") == {"compatibilityLevel": "FULL"}
        assert [it.ok("POST /subjects/a/versions", body)["id"] for body in (ONE, TWO)] == [1, 3]


def test_it_says_why_it_cannot_start(tmp_path: Path) -> None:
    def error(address: object) -> str:
        words = command(tmp_path, f"--schema-registry={address}")
        ended = subprocess.run(words, input="", capture_output=True, text=True, check=False)
        assert ended.returncode == 2
        return ended.stderr

    assert "a scenario goes before this option" in error("shop.json")
    with socket.create_server(("127.0.0.1", 0)) as taken:
        assert "cannot listen at 127.0.0.1:" in error(taken.getsockname()[1])
    (tmp_path / "schema-registry.json").write_text("{")
    assert "schema-registry.json is damaged" in error(0)


def test_the_log_says_once_what_is_not_checked(tmp_path: Path) -> None:
    with serve(tmp_path) as it:
        for _ in range(2):
            call(it.url, "GET /subjects", headers={"Authorization": "Basic YTpi"})
            it.rejects("GET /exporters", None, 404)
            it.ok("PUT /config/a", {"alias": "b"})
            it.ok("POST /subjects/j/versions", json_schema(TEXT))
            it.ok("POST /subjects/j/versions", json_schema(TEXT | {"format": "date"}))
            it.ok("POST /subjects/j/versions", json_schema({"$ref": "other.json"}))
            it.ok("POST /subjects/r/versions", ONE | {"ruleSet": {"domainRules": []}})
            it.ok("POST /subjects/p/versions", {"schemaType": "PROTOBUF", "schema": '// a\nedition = "2023";'})
        assert it.ok("POST /subjects/r", ONE)["ruleSet"] == {"domainRules": []}
    notes = [line for line in it.log if line.startswith("schema registry: not ")]
    parts = ["credentials", "GET /exporters", "`alias`", "`format` in j", "other.json", "`ruleSet`", "`edition`"]
    assert all(part in note for part, note in zip(parts, notes, strict=True)), notes


def test_modes(it: Served) -> None:
    register = "POST /subjects/m/versions"
    it.rejects("GET /mode/m", None, 40409)
    it.rejects("PUT /mode/m", {"mode": "ANY"}, 42204)
    it.rejects(register, ONE | {"id": 700}, 42205, "not in import mode")
    it.ok("PUT /mode/m", {"mode": "IMPORT"})
    assert it.ok(register, ONE | {"id": 700, "version": 7}) == {"id": 700}
    it.rejects(register, TWO | {"id": 700}, 42205, "not free")
    it.ok("PUT /mode/m", {"mode": "READONLY"})
    assert it.ok(register, ONE) == {"id": 700}
    it.rejects(register, TWO, 42205, "read-only")
    it.rejects("DELETE /subjects/m", None, 42205)
    it.rejects("PUT /mode/m", {"mode": "IMPORT"}, 42205, "force=true")
    it.ok("DELETE /mode/m")
    assert it.ok(register, TWO) == {"id": 701}
    assert it.ok("GET /subjects/m/versions") == [7, 8]


def test_protobuf_is_one_schema_as_text_and_as_descriptor(it: Served, tmp_path: Path) -> None:
    first = it.ok("POST /subjects/rich/versions", proto(RICH_PROTO, 2))
    descriptor = it.ok(f"GET /schemas/ids/{first['id']}?format=serialized")
    with serve(tmp_path) as other:
        other.ok("POST /subjects/rich/versions", descriptor)
        printed = other.ok("GET /schemas/ids/1")
    for part in ['tags: "ID"', '"cost"', "group Line", "default = 1.5", "OLD = -1", "stream .shop.Order", "20 to 29"]:
        assert part in printed["schema"]
    assert it.ok("POST /subjects/rich/versions", printed) == first
    # The map in the option must not show the order of a hash map.
    for _ in range(2):
        assert it.ok(f"GET /schemas/ids/{first['id']}?format=serialized") == descriptor


def test_avro_is_one_schema_in_all_spellings(it: Served) -> None:
    price = (typed("bytes", logicalType="decimal", precision=4), {"default": "\u00ff"})
    rest = {"price": price, "key": (typed("string", logicalType="uuid"), {"default": ""})}
    short = record("N", a=(typed("int"), {"doc": None}), next=["null", "N"], **rest) | {"namespace": "x", "doc": None}
    full = record("x.N", a="int", next=["null", "x.N"], **rest)
    ids = [it.ok("POST /subjects/n/versions", avro(schema)) for schema in (short, full, full | {"doc": 'a \\" b'})]
    assert ids[0] == ids[1] != ids[2]
    assert it.ok("GET /subjects/n/versions/2/schema")["doc"] == 'a \\" b'


@pytest.mark.parametrize(
    ("name", "inner", "outer", "why"),
    [
        ("I", [avro(record("I", x=it)) for it in ("int", "string")], avro(record(i="I")), "I.x: int"),
        (
            "i.json",
            [json_schema(typed(it)) for it in ("integer", "string")],
            json_schema(closed(a={"$ref": "#"}, i={"$ref": "i.json"})),
            "$.i: integer",
        ),
        (
            "i.proto",
            [proto(f"message I {{ {it} x = 1; }}") for it in ("int32", "string")],
            BODIES["order"],
            "I.x = 1: int32",
        ),
    ],
)
def test_compatibility_follows_references(
    it: Served, name: str, inner: list[object], outer: dict[str, object], why: str
) -> None:
    it.ok(f"PUT /config/{name}", BODIES["NONE"])
    for body in inner:
        it.ok(f"POST /subjects/{name}/versions", body)
    register = f"POST /subjects/uses%2F{name}/versions"
    it.ok(register, outer | {"references": reference(name, name)})
    it.rejects(register, outer | {"references": reference(name, name, -1)}, 409, f"{why} cannot be read as string")


def test_bad_requests_get_a_reason(it: Served) -> None:
    register = "POST /subjects/bad/versions"
    it.rejects(register, "text", 400, "an object with `schema`")
    it.rejects(register, avro(typed(typed("int"))), 42201, "type")
    it.rejects(register, {}, 42201, "empty")
    it.rejects(register, {"schema": "[" * 5000}, 42201, "not JSON")
    it.rejects(register, avro("x" * (1 << 20)), 42209)
    it.rejects(register, proto("message M { Nothing a = 1; }"), 42201, "line 2")
    it.rejects(register, proto("option (a) = " + "{ a " * 2000), 42201, "nested")
    it.rejects(register, {"schemaType": "PROTOBUF", "schema": base64.b64encode(b"\x62\x01x").decode()}, 42201)
    it.rejects(register, json_schema({"$ref": "#/nothing"}), 42201, "#/nothing")
    it.rejects("POST /subjects/a%0A/versions", ONE, 42208)
    it.rejects("PUT /subjects/bad/versions", ONE, 405)
    assert call(it.url, register, ONE, {"Content-Type": "application/x-www-form-urlencoded"})[0] == 415
    it.rejects("GET /subjects/bad/versions", None, 40401)


def test_a_simulation_repeats_and_reports_what_is_not_checked(trial: Any, folder: Path) -> None:
    (folder / "body").write_text(json.dumps(proto(RICH_PROTO, 2)))
    script = (
        "curl -fsS -u a:b --json @body http://registry:8081/subjects/a/versions"
        " && curl -fsS http://registry:8081/schemas/ids/1?format=serialized"
    )
    digests = set()
    for _ in range(2):
        result = trial(script, feed=False, clients=[{"schema_registry": {"name": "registry"}}], words="run --seed 1")
        result.expect("INCONCLUSIVE", "never reached a broker", "2 requests, 1 schema", "not checked: credentials")
        digests.add(result.text.split(" events trace ")[1].split()[0])
    assert len(digests) == 1
