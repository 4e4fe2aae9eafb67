"""A program's requests, responses and failed connections, in each command that shows them."""

import json
import os
import re
import shlex
import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest

OUTAGE = [
    {"id": "drop", "when": {"at": "4s"}, "do": {"pause": {"node": "broker-1"}}, "for": "3s"},
    {"id": "reset", "when": {"at": "6s"}, "do": {"reset": {"from": "app", "to": "broker-1"}}},
    {"id": "crash", "when": {"at": "7500ms"}, "do": {"crash": {"node": "broker-1"}}, "for": "2s"},
]


class Run:
    """A run of a function of talking.py, with one broker."""

    def __init__(self, folder: Path, words: str, options: str = "", security: object = None, **more: object) -> None:
        self.folder = folder
        shutil.copy(Path(__file__).parent / "programs/talking.py", folder)
        sizes = ("num.partitions", "replication.factor")
        config = {f"{log}.{size}": 1 for log in ("offsets.topic", "transaction.state.log") for size in sizes}
        topology = {
            "controllers": 1,
            "brokers": 1,
            "broker_config": {**config, "transaction.state.log.min.isr": 1},
            "topics": [{"name": name, "partitions": 1, "replication": 1} for name in ("orders", "invoices")],
            **({"security": security} if security else {}),
        }
        workload = [
            {"producer": {"name": "feed", "topic": "orders", "rate": "5/s"}},
            {"program": {"name": "app", "run": ["python", "talking.py", *words.split()]}},
        ]
        scenario = {"version": 1, "name": "it", "topology": topology, "workload": workload, **more}
        scenario["phases"] = {"chaos": "20s", "settle": "20s"}
        (folder / "it.scenario.json").write_text(json.dumps(scenario))
        self.report = self.text(f"run it.scenario.json --seed 1 --no-ci {options}")

    def output(self, words: str) -> str:
        typed = [os.environ["TRIAL"], *shlex.split(words)]
        ended = subprocess.run(typed, cwd=self.folder, capture_output=True, text=True, check=False)
        assert ended.returncode in (0, 1, 3), ended.stdout + ended.stderr
        return ended.stdout

    def text(self, words: str) -> str:
        return " ".join(self.output(words).split())

    def messages(self, side: str) -> list[Any]:
        lines = json.loads(self.output(f"trace show --only program.{side} --format json"))
        return [{**it["d"][side], "event": it["i"], "at": it["t"]} for it in lines]


@pytest.fixture(scope="module")
def loop(tmp_path_factory: pytest.TempPathFactory) -> Run:
    return Run(tmp_path_factory.mktemp("loop"), "loops", verify={"run": ["true"]})


def test_report_and_story_count_the_error_and_say_what_has_stopped(loop: Run) -> None:
    last = [it["event"] for it in loop.messages("request") if it["api"] == "FETCH"][-1]
    for text in (loop.report, loop.text("story")):
        assert "app got UNKNOWN_LEADER_EPOCH 40 times for OffsetForLeaderEpoch of orders-0" in text
        assert re.search(rf"app stopped fetching orders-0 at [\d.]+ s \(#{last}\): fetch offset 2,", text)


def test_explain_folds_a_loop_of_two_requests_and_a_warning(loop: Run) -> None:
    asked = [it["event"] for it in loop.messages("request") if it["api"] == "OFFSET_FOR_LEADER_EPOCH"]
    rows = json.loads(loop.output("explain --runs 0 --forks 0 --format json"))["conversation"]["rows"]
    error, warning, metadata = [it for it in rows if it["times"] == 40]
    assert (error["event"], error["last_event"], error["outcome"]) == (asked[0], asked[-1], "UNKNOWN_LEADER_EPOCH")
    assert warning["what"] == "prints: WARN validation failed, attempt 0…39"
    assert metadata["outcome"].startswith("orders-0 leader=broker-1 leader_epoch=0")
    assert warning["in_turn_with"] == metadata["in_turn_with"] == asked[0]


def test_the_command_below_an_explanation_shows_more_rows(loop: Run) -> None:
    (command,) = re.findall(r"more rows \S+ (.*)", loop.output("explain --runs 0 --forks 0"))
    assert "leader_epoch=9 epoch=0 → UNKNOWN_LEADER_EPOCH" in loop.text(command)


def test_trace_show_folds_unless_each_event_is_asked_for(loop: Run) -> None:
    text = loop.text("trace show --only orders-0 --only app")
    assert "Fetch to broker-1 orders-0 offset=0…2" in text
    assert "FETCH_SESSION_ID_NOT_FOUND" in text
    assert "AlterConfigs" not in text
    assert text.count("UNKNOWN_LEADER_EPOCH") == 1
    assert loop.text("trace show --only program.response").count("UNKNOWN_LEADER_EPOCH") == 40
    assert "cannot connect to verify" in loop.text("trace show")
    assert "program.request" not in loop.text("run it.scenario.json --only program.* --out other")


def test_events_have_no_secret_and_no_escape_sequence(loop: Run) -> None:
    text = loop.output("trace show --format jsonl")
    assert "ssl.key.password" in text
    assert "␛[31m" in text
    assert "swordfish" not in text


def test_a_diagram_of_a_program_has_its_broker_and_the_error(loop: Run) -> None:
    text = loop.output("trace export --as mermaid --only app -o -")
    assert len(re.findall(r"n1->>n2: \S+ OffsetForLeaderEpoch → UNKNOWN_LEADER_EPOCH", text)) == 1


def test_a_lost_response_failed_connections_and_a_silence(tmp_path: Path) -> None:
    text = Run(tmp_path, "reconnects", faults=OUTAGE).text("replay latest --show app --at 20s")
    assert "Metadata to broker-1 topics=orders → no response: connection reset, after" in text
    assert "app failed 5 times to connect to broker-1 (connection refused)" in text
    assert "app sent no request after Metadata" in text


def check_relay(run: Run) -> None:
    requests, responses = run.messages("request"), run.messages("response")
    asked, told = ({it["api"]: it for it in side} for side in (requests, responses))
    orders = {"topic": "orders", "partition": 0}
    assert [it["nth"] for it in requests] == list(range(1, len(requests) + 1))
    assert all(requests[it["nth"] - 1]["api"] == it["api"] for it in responses)
    assert next(it["partitions"] for it in responses if it["fields"].get("assigned")) == [[orders, {}]]
    assert asked["FETCH"]["partitions"][0][0] == orders
    assert asked["FETCH"]["fields"]["read_committed"]
    assert asked["PRODUCE"]["fields"]["acks"] == -1
    assert told["PRODUCE"]["partitions"][0][1]["end"] == 5
    assert told["TXN_OFFSET_COMMIT"]["partitions"] == [[orders, {"offset": 5}]]
    assert told["TXN_OFFSET_COMMIT"]["fields"] == {"group": "relay", "transactional_id": "copy"}
    assert asked["END_TXN"]["fields"]["commit"]


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_the_fields_of_a_group_and_a_transaction(tmp_path: Path, protocol: str) -> None:
    check_relay(Run(tmp_path, f"relays {protocol}"))
