"""The HTTP client, stubs, the schema registry's node and the brokers' listeners. Needs curl and kcat."""

import json
import os
import re
import subprocess
from pathlib import Path

import pytest

Json = dict[str, object]
CLUSTER: Json = {"controllers": 1, "brokers": 1}
CURL = "curl -s -w ' <%{http_code}>\\n'"


def trial(folder: Path, *words: str) -> str:
    ended = subprocess.run([os.environ["TRIAL"], *words], cwd=folder, capture_output=True, text=True, check=False)
    return " ".join((ended.stdout + ended.stderr).split())


def run(folder: Path, *workload: Json, words: str = "run --seed=1", **more: object) -> str:
    phases = {"chaos": "10s", "settle": "10s"}
    scenario = {"version": 1, "name": "it", "topology": CLUSTER, "workload": workload, "phases": phases, **more}
    (folder / "it.scenario.json").write_text(json.dumps(scenario))
    return trial(folder, *words.split(), "it.scenario.json", "--no-ci", "--out=../out")


def printed(folder: Path) -> str:
    return trial(folder, "trace", "show", "../out/latest", "--only", "program.print")


def load(name: str = "load", **keys: object) -> Json:
    return {"http_client": {"name": name, "url": "http://pay/charges", "rate": "2/s", **keys}}


def stub(name: str = "pay", **keys: object) -> Json:
    return {"http_stub": {"name": name, **keys}}


def shell(*lines: str) -> Json:
    return {"program": {"name": "app", "run": ["sh", "-c", "\n".join([*lines, "true"])]}}


def crash(node: str) -> list[Json]:
    return [{"id": "f", "when": {"at": "4100ms"}, "do": {"crash": {"node": node}}, "for": "2s"}]


@pytest.mark.parametrize(
    ("keys", "client", "server"),
    [
        ({}, "20 requests accepted", "20 requests, 20 took effect"),
        ({"status": 422}, "20 rejected (422)", "pay: 20 requests"),
        ({"status": 408}, "20 failed (408)", "pay: 20 requests"),
        ({"port": 81}, "20 failed (no connection)", "to port 80: it speaks plain HTTP on port 81"),
        ({"routes": [{"path": "/refunds"}]}, "20 rejected (404)", "add a route for POST /charges"),
        ({"fails": {"chance": 1, "when": "before"}}, "20 failed (500)", "20 requests, 20 hit by"),
        ({"fails": {"chance": 1, "when": "after", "reset": True}}, "20 failed (no response)", "20 took effect"),
        ({"slow": {"chance": 1, "by": "40s", "when": "before"}}, "20 failed (no response)", "20 took effect"),
    ],
)
def test_outcomes(folder: Path, keys: Json, client: str, server: str) -> None:
    text = run(folder, load(), {"http_stub": {"name": "pay", **keys}})
    assert client in text
    assert server in text
    assert ("no request of load was accepted" if keys else "PASS") in text
    assert ("INCONCLUSIVE" in text) == bool(keys)


def test_requests_of_a_key_wait_for_each_other(folder: Path) -> None:
    text = run(folder, load(input={"keys": 1}), load("free"), stub(latency="2s"))
    assert "load: 5 requests accepted, 15 still queued" in text
    assert "free: 20 requests accepted" in text


@pytest.mark.parametrize(
    ("node", "line"),
    [("pay", "15 requests accepted, 5 failed (4 \u00d7 no connection, 1"), ("load", "16 requests accepted, 1 failed")],
)
def test_a_crash_leaves_a_request_open(folder: Path, node: str, line: str) -> None:
    assert line in run(folder, load(), stub(latency="300ms"), faults=crash(node))


def test_the_nemesis_spares_the_load_and_a_seed_repeats(folder: Path) -> None:
    nemesis = {"between": ["0s", "9s"], "every": "1s", "lasts": "200ms", "weights": {"client_restart": 1}}
    workload = load(), stub(fails={"chance": 0.3})
    first, second = (re.findall(r"trace \w+", run(folder, *workload, nemesis=nemesis)) for _ in range(2))
    assert first == second != []
    faults = json.loads((folder / "../out/latest/result.json").read_text())["faults"]
    assert {fault["what"].split()[1] for fault in faults} == {"pay"}


def test_instances_take_turns_and_responses_come_in_parts(folder: Path) -> None:
    api = {"name": "api", "count": 2, "run": ["python", "-S", "responses.py", "{name}"], "ready": {"port": 8000}}
    kinds = ["chunked", "unframed", "truncated", "other"]
    loads = [load(it, url=f"http://api:8000/{it}", id_from="/id", requests=4, rate="0.4/s") for it in kinds]
    text = run(folder, {"program": api}, *loads, faults=crash("api-1"))
    assert "chunked: 4 requests accepted unframed: 4 requests accepted" in text
    assert 'unframed: `id_from` finds no /id in the response `{"number":7}`' in text
    assert "truncated: 0 requests accepted, 4 failed" in text
    assert "other: 0 requests accepted, 4 failed" in text
    assert re.findall(r"api-(\d) serves chunked", printed(folder)) == ["1", "2", "2", "2"]


def test_an_idempotency_key_takes_effect_once(folder: Path) -> None:
    charge = f"{CURL} -H 'Idempotency-Key: a' http://api.pay.example/charges/7 -d"
    same, other = f"""{charge} '{{"sum":5}}'""", f"""{charge} '{{"sum":6}}'"""
    route = {"method": "POST", "path": "/charges/*", "status": 201, "body": ["ch_{seq}", "{/sum}"]}
    app = shell(f"{same} -m 1", same, "sleep 2", same, other)
    assert "4 requests, 1 took effect" in run(
        folder, app, stub(hosts=["api.pay.example"], routes=[route], latency="2s")
    )
    assert re.findall(r"<(\d+)>", printed(folder)) == ["000", "409", "201", "422"]
    assert '["ch_1",5] <201>' in printed(folder)


@pytest.mark.parametrize("scheme", ["http", "https"])
def test_large_chunked_requests_on_one_connection(folder: Path, scheme: str) -> None:
    (folder / "large.json").write_text(json.dumps({"filler": "x" * 600_000, "last": "end"}))
    headers = "-H 'Transfer-Encoding: chunked' -H 'Expect: 100-continue' --expect100-timeout 9 -m 5"
    app = shell(f"curl -sS -w ' %{{num_connects}};' {headers} -d @large.json {scheme}://pay/a {scheme}://pay/b", "echo")
    assert "2 took effect" in run(folder, app, stub(body="{/last}", https=scheme == "https"))
    assert "end 1;end 0;" in printed(folder)


def test_bad_requests_and_the_end_of_faults(folder: Path) -> None:
    large = f"{CURL} -H 'Content-Length: 99999999999' pay"
    app = shell(f"{CURL} pay", large, f"{CURL} -k https://pay:80", "sleep 11", f"{CURL} pay")
    assert "this is TLS, not plain HTTP" in run(folder, app, stub(fails={"chance": 1, "status": 503}))
    assert re.findall(r"<(\d+)>", printed(folder)) == ["503", "413", "000", "200"]


def test_the_first_run_of_a_campaign_has_reliable_stubs(folder: Path) -> None:
    app, verify = shell("sleep 2", "curl -sf pay && touch paid"), {"run": ["test", "-e", "paid"]}
    for pay, works in (stub(fails={"chance": 1}), True), (stub(fails={"chance": 1}, status=402), False):
        text = run(folder, app, pay, words="fuzz --seeds=1 --shrink-time=0s", verify=verify)
        assert "verify_passes" in text
        assert ("does not work yet" not in text) == works


def test_schemas_survive_a_crash(folder: Path) -> None:
    (folder / "schema.json").write_text(json.dumps({"schema": '"long"'}))
    register = f"{CURL} -H 'Content-Type: application/json' -d @schema.json registry:8081/subjects/a/versions"
    get = f"sleep 3; {CURL} registry:8081/schemas/ids/1"
    faults = [{**crash("registry")[0], "when": {"at": "3s"}, "for": "3s"}]
    text = run(folder, shell(register, get, get), {"schema_registry": {"name": "registry"}}, faults=faults)
    assert "registry: 2 requests, 1 schema" in text
    assert re.findall(r"<(\d+)>", printed(folder)) == ["200", "000", "200"]


@pytest.mark.parametrize("tls", [False, True])
def test_listeners(folder: Path, tls: bool) -> None:
    addresses = [(1, "kafka", 29092), (2, "events.example", 19092), (2, "localhost", 9094)]
    listeners = [{"broker": broker, "host": host, "port": port} for broker, host, port in addresses]
    topology = {
        **CLUSTER,
        "brokers": 2,
        "listeners": listeners,
        **({"security": {"clients": {"protocol": "SSL"}}} if tls else {}),
    }
    kcat = "kcat -F {security}/client.conf -X ssl.endpoint.identification.algorithm=https" if tls else "kcat"
    tried = "kafka:29092 events.example:19092 localhost:9094 kafka:19092"
    run(folder, shell(f'for it in {tried}; do {kcat} -L -m 1 -b $it; echo "<$?>"; done'), topology=topology)
    assert re.findall(r"<(\d+)>", printed(folder)) == ["0", "0", "0", "1"]


@pytest.mark.parametrize(
    ("entry", "message"),
    [
        (load(url="http://pey/"), "did you mean `pay`?"),
        (load(url="https://pay/"), "expected plain HTTP"),
        (load(method="post"), "did you mean `POST`?"),
        (load(id_from="id"), "did you mean `/id`?"),
        (stub("mail", hosts=["pay"]), "the host name `pay` is taken"),
        (stub("mail", routes=[{"path": "/a/{id}"}]), "no request matches"),
        (stub("mail", fails={"chance": 1, "status": 200}), "from 400 to 599"),
    ],
)
def test_mistakes(folder: Path, entry: Json, message: str) -> None:
    assert message in run(folder, stub(), entry)


@pytest.mark.parametrize(("keys", "last"), [({}, "new"), ({"idle_timeout": "1m"}, "kept")])
def test_a_stub_closes_an_idle_connection(folder: Path, keys: Json, last: str) -> None:
    text = run(folder, shell("python -S keeps_alive.py 0 3 3 6"), stub(**keys), phases={"chaos": "15s"})
    assert re.findall(r"<(\w+)>", printed(folder)) == ["new", "kept", "kept", last]
    assert ("closed 1 idle connection (timeout 5s)" in text) == (last == "new")


def test_a_request_can_cross_the_closing_of_its_connection(folder: Path) -> None:
    run(folder, shell("python -S keeps_alive.py" + " 0.0999" * 60), stub(idle_timeout="100ms"))
    assert "<stale>" in printed(folder)


def test_a_form_has_fields_in_any_order(folder: Path) -> None:
    charge = f"{CURL} -H 'Idempotency-Key: a' pay -d"
    run(folder, shell(*(f"{charge} '{it}'" for it in ("a=1+%32&b=3", "b=3&a=1+2", "a=1"))), stub(body=["{/a}"]))
    assert printed(folder).count('["1 2"] <200>') == 2
    assert "<422>" in printed(folder)
