"""The schema registry of `trial serve`: its log and its file. The tests of trial-services compare its responses."""

import base64
import json
import os
import socket
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest
from registry.bodies import ONE, TWO, avro, call, json_schema, proto, typed
from registry.schemas import RICH_PROTO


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


def test_only_acknowledged_changes_survive_a_kill(tmp_path: Path) -> None:
    with serve(tmp_path) as it:
        it.ok("POST /subjects/a/versions", ONE)
        it.ok("PUT /config/a", {"compatibility": "FULL"})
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


def test_a_file_of_format_1_opens_whole(tmp_path: Path) -> None:
    stored = json.loads((Path(__file__).parent / "registry/format-1.json").read_text())
    (tmp_path / "schema-registry.json").write_text(json.dumps(stored))
    for new_id in (7, 8):
        with serve(tmp_path) as it:
            for subject, versions in stored["subjects"].items():
                for number, version in versions.items():
                    schema = stored["schemas"][str(version["id"])]["schema"]
                    body = {"schemaType": schema["format"], "schema": schema["text"], **schema["contract"]}
                    body["references"] = schema["references"]
                    found = it.ok(f"POST /subjects/{subject}?deleted=true", body)
                    assert (found["id"], found["version"]) == (version["id"], int(number))
            assert it.ok("GET /subjects/a/versions") == [2]
            assert it.ok("GET /config")["compatibilityLevel"] == "NONE"
            assert it.ok("GET /mode/j") == {"mode": "READONLY"}
            enum = {"type": "enum", "name": "E", "symbols": [f"S{new_id}"]}
            assert it.ok("POST /subjects/new/versions", {"schema": json.dumps(enum)})["id"] == new_id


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
            it.ok("PUT /config/a", {"validateRules": True})
            it.ok("GET /subjects?findTags=PII")
            it.ok("POST /subjects/j/versions", json_schema({"$ref": "https://schemas.invalid/a.json"}))
            it.ok("POST /subjects/r/versions", ONE | {"ruleSet": {"domainRules": []}})
            it.ok("POST /subjects/r/versions", ONE | {"propagateSchemaTags": True})
        assert it.ok("POST /subjects/r", ONE)["ruleSet"] == {"domainRules": []}
    notes = [line for line in it.log if line.startswith("schema registry: not ")]
    parts = ["credentials", "GET /exporters", "`validateRules`", "findTags", "a.json", "`ruleSet`", "tags"]
    assert all(part in note for part, note in zip(parts, notes, strict=True)), notes


def test_a_version_has_the_time_of_its_registration(it: Served) -> None:
    before = time.time_ns() // 1_000_000
    it.ok("POST /contexts/.shop/subjects/t/versions", ONE)
    assert before <= it.ok("GET /subjects/:.shop:t/versions/1")["ts"] <= time.time() * 1000
    assert call(it.url, "DELETE /contexts/.other") == (204, "")


def test_bad_requests_get_a_reason(it: Served) -> None:
    register = "POST /subjects/bad/versions"
    it.rejects(register, "text", 400, "an object with `schema`")
    it.rejects(register, avro(typed(typed("int"))), 42201, "type")
    it.rejects(register, {}, 42201, "empty")
    it.rejects(register, {"schema": "[" * 5000}, 42201, "not JSON")
    it.rejects(register, avro("x" * (1 << 20)), 42209)
    it.rejects(register, proto("message M { Nothing a = 1; }"), 42201, "unknown type Nothing")
    it.rejects(register, proto("option (a) = " + "{ a " * 2000), 42201, "nested")
    it.rejects(register, {"schemaType": "PROTOBUF", "schema": base64.b64encode(b"\x62\x05x").decode()}, 42201)
    it.rejects(register, json_schema({"$ref": "#/nothing"}), 42201, "#/nothing")
    it.rejects("POST /subjects/a%0A/versions", ONE, 42208)
    it.rejects("PUT /mode/bad", {}, 42204)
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
