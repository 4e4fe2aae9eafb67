"""Readiness in shrinking, in longer campaigns, and on Apache Kafka."""

import json
from pathlib import Path

import pytest
from test_ready import FEED, IDLE, NEMESIS, READ, Stack, crash, db, program


@pytest.fixture
def stack(folder: Path) -> Stack:
    return Stack(folder)


def test_a_failure_shrinks_and_replays(stack: Stack) -> None:
    app = program("app", f"mkdir lock || echo FAIL locked; sleep 20; echo up; {IDLE}", ready={"log": "up"})
    stack.write(app, faults=[crash("broker-1", at="500ms"), crash("app", at="1s")], phases={"chaos": "15s"}).trial(1)
    assert "at 1s after readiness" in stack.trial(0, "shrink --runs 16")
    (repro,) = stack.folder.glob("*repro*.json")
    shrunk = json.loads(repro.read_text())
    assert [it["id"] for it in shrunk["faults"]] == ["app"]
    assert shrunk["phases"]["chaos"] != "15s"
    assert "app: locked" in stack.trial(1, f"replay {repro}")


def test_a_first_run_that_passes_does_not_count(stack: Stack) -> None:
    text = stack.write(db({"port": 80}), nemesis=NEMESIS).trial(0, "fuzz it.scenario.json --seeds 3")
    assert "in 3 runs" in text
    assert "does not work" not in text


def test_a_first_run_that_tests_nothing_ends_the_campaign(stack: Stack) -> None:
    text = stack.write(FEED, program("app", IDLE, restart="always")).trial(3, "fuzz it.scenario.json --seeds 3")
    assert "without faults error app never reached a broker" in text
    assert "1 of 3 runs" in text


def test_on_kafka(stack: Stack) -> None:
    app = program("app", READ, after=["db"], ready={"run": ["kcat", "-L", "-b", "{bootstrap}"]})
    stack.write(FEED, db({"port": 80}), app, faults=[crash("db", at="2s")]).trial(0, "run it.scenario.json --on kafka")
    assert stack.result()["faults"][0]["at"] / 1e9 == pytest.approx(stack.ready() + 2)
    assert 50 <= sum(stack.result()["acked"]) <= 53


def test_built_in_services_come_first_and_the_http_client_last(stack: Stack) -> None:
    job = program("schemas", "curl -fsS http://registry:8081/subjects", job=True, after=["registry"])
    load = {"name": "load", "method": "GET", "url": "http://db/health?{id}", "rate": "2/s"}
    stack.write({"schema_registry": {"name": "registry"}}, job, db({"port": 80}), {"http_client": load}).trial(0)
    served = stack.times("db", "served")
    assert len(served) == 10
    assert stack.ready() <= served[0] < served[-1] < stack.ready() + 5.1
