"""The fault `fail_request`, triggers on requests and texts, and the coordinators of programs. Needs kcat."""

import re
from typing import Any

import pytest

KCAT = "kcat -E -b kafka:9092"
SHORT = {"chaos": "6s", "settle": "10s"}


def failing(api: str, **fields: object) -> dict[str, object]:
    return {"id": "it", "when": {"at": "0s"}, "do": {"fail_request": {"node": "app", "api": api, **fields}}}


def in_log(values: str) -> str:
    return f'got=$({KCAT} -Ceq -t invoices -p 0 | xargs); [ "$got" = "{values}" ] || echo "FAIL the log has $got"'


def sending(values: str, *configs: str) -> str:
    return f"printf '%s\\n' {values} | {KCAT} -P -t invoices -p 0 " + " ".join(f"-X {it}" for it in configs)


def run(trial: Any, program: str, *faults: object, **more: object) -> Any:
    return trial(program, **{"feed": False, "phases": SHORT, "faults": faults, **more})


def schedule(result: Any) -> str:
    return str((result.folder / "out/latest/result.json").read_text())


@pytest.mark.parametrize(
    ("fields", "config", "stored", "hits"),
    [
        ({"error": "NOT_ENOUGH_REPLICAS"}, "acks=all", "a", "2 hits"),
        ({"error": "NOT_ENOUGH_REPLICAS_AFTER_APPEND", "after": True}, "acks=all", "a a a", "2 hits"),
        ({"error": "NOT_ENOUGH_REPLICAS_AFTER_APPEND", "after": True}, "acks=1", "a", "no effect"),
        ({"error": "NOT_ENOUGH_REPLICAS", "partition": 1}, "acks=all", "a", "no effect"),
        ({}, "acks=all", "a", "2 hits"),
        ({"after": True}, "acks=all", "a a a", "2 hits"),
        ({"after": True}, "enable.idempotence=true", "a", "2 hits"),
    ],
)
def test_only_a_failure_after_the_append_makes_duplicates(
    trial: Any, fields: dict[str, object], config: str, stored: str, hits: str
) -> None:
    result = run(trial, sending("a", config), failing("PRODUCE", count=2, **fields), verify=in_log(stored))
    assert result.verdict.startswith("PASS"), result.text
    assert hits in schedule(result)


def test_no_batch_overtakes_a_rejected_first_batch(trial: Any) -> None:
    program = sending("a b c", "enable.idempotence=true", "batch.num.messages=1")
    result = run(trial, program, failing("PRODUCE", error="NOT_LEADER_OR_FOLLOWER", count=1), verify=in_log("a b c"))
    assert "3 hits" in schedule(result.expect("PASS"))


def test_faults_wait_for_an_error_and_a_text_and_find_the_coordinator(trial: Any) -> None:
    def on(name: str, node: str, **event: str) -> dict[str, object]:
        return {"id": name, "when": {"event": event}, "do": {"pause": {"node": node}}, "for": "1ms"}

    result = run(
        trial,
        f"echo started; exec {KCAT} -q -G readers -X auto.offset.reset=earliest orders >/dev/null",
        failing("JOIN_GROUP", error="NOT_COORDINATOR", count=1),
        on("by-error", "coordinator-of:app", kind="program.response", api="JOIN_GROUP", error="NOT_COORDINATOR"),
        on("by-api", "coordinator:readers", kind="program.request", api="SYNC_GROUP"),
        on("by-text", "app", kind="program.print", text="tart"),
        on("other-api", "app", kind="program.response", api="HEARTBEAT", error="NOT_COORDINATOR"),
        on("other-error", "app", kind="program.response", api="JOIN_GROUP", error="INVALID_REQUEST"),
        on("other-text", "app", kind="program.print", text="stopped"),
        on("too-early", "app", kind="program.print", **{"from": "5s"}),
        feed=True,
        phases={"chaos": "10s", "settle": "10s"},
    )
    text, first, second = re.findall(r"pause (\S+) for", schedule(result.expect("PASS")))
    assert (text, first[:7], first) == ("app", "broker-", second)


def test_the_transaction_coordinator_is_the_broker_that_ends_the_transaction(trial: Any) -> None:
    when = {"event": {"kind": "program.request", "api": "END_TXN"}}
    for node in ("txn-coordinator:pay", "txn-coordinator-of:app"):
        reset = {"id": "reset", "when": when, "do": {"reset": {"from": "app", "to": node}}}
        again = {"id": "again", "when": {"event": {**when["event"], "nth": 2}}, "do": {"heal": {}}}
        result = run(trial, sending("a", "transactional.id=pay"), reset, again, verify=in_log("a"))
        assert "heal the network" in schedule(result.expect("PASS"))


@pytest.mark.parametrize(
    ("fault", "message"),
    [
        (failing("PRODUCE", error="NOT_COORDINATR"), "did you mean `NOT_COORDINATOR`"),
        (failing("PRODUCE", node="broker-1"), "is a fault of programs"),
        (failing("VOTE"), "only servers send VOTE"),
        (failing("HEARTBEAT", partition=0), "HEARTBEAT fails as a whole"),
        ({**failing("FETCH"), "when": {"event": {"kind": "program.print", "api": "FETCH"}}}, "has no `api`"),
        ({**failing("FETCH"), "do": {"crash": {"node": "coordinator-of:ap"}}}, "did you mean `app`"),
    ],
)
def test_a_fault_that_can_hit_nothing_is_refused(trial: Any, fault: object, message: str) -> None:
    run(trial, "true", fault).expect("error", message, "it.scenario.json:1:")
