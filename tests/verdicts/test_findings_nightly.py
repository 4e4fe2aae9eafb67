"""Each finding with a planted bug and its fix, and what looks like a finding and is none."""

import re
from pathlib import Path

import pytest
from test_findings import EVIDENCE, witness

LONG = {"chaos": "90s", "settle": "20s"}
STORE = """
import sys
from confluent_kafka import Consumer, Producer, TopicPartition
store = sys.argv[2]
brokers = {"bootstrap.servers": "kafka:9092"}
reader, writer = Consumer({**brokers, "group.id": "g", "auto.offset.reset": "earliest"}), Producer(brokers)
def assigned(_, partitions):
    reader.assign(partitions)
    reader.pause([TopicPartition(store, 0)])
    if sys.argv[1] == "commits":
        reader.commit(offsets=[TopicPartition(store, 0, 0)])
reader.subscribe(["orders", store], on_assign=assigned)
while True:
    if reader.poll(1) and sys.argv[1] != "reads":
        writer.produce(store, b"1")
"""


def fault(action: object, lasts: str) -> list[object]:
    return [{"id": "it", "when": {"at": "9s"}, "do": action, "for": lasts}]


@pytest.mark.parametrize("name", EVIDENCE)
def test_a_planted_bug_is_found_and_its_fix_is_not(folder: Path, name: str) -> None:
    it = witness(folder, name)
    report = it.trial(f"run it --require {name}", 1)
    assert f"FAIL {name}" in report
    assert re.search(EVIDENCE[name], report), report
    first = it.result()["client_findings"][0]
    assert first["requirement"] == name
    assert 8e9 < first["at"] < 22e9
    it.write(name, "fixed")
    it.trial("run it --require no_client_findings")
    assert it.findings() == []


@pytest.mark.parametrize("habit", ["pauses", "seeks_to_end", "peeks", "leaves", "closes"])
def test_a_habit_is_no_finding(folder: Path, habit: str) -> None:
    witness(folder, "no_stalls", habit, faults=[], phases=LONG).trial("run it --require no_client_findings")


@pytest.mark.parametrize(
    ("use", "store", "code"),
    [("writes", "a-changelog", 0), ("commits", "a-changelog", 1), ("reads", "a-changelog", 1), ("writes", "retry", 1)],
)
def test_a_paused_topic_is_a_stall_unless_it_is_a_changelog(folder: Path, use: str, store: str, code: int) -> None:
    (folder / "store.py").write_text(STORE)
    topics = ["orders", store]
    topology = {"controllers": 1, "brokers": 3, "topics": [{"name": it, "assignment": [[1]]} for it in topics]}
    feeds = [{"producer": {"name": f"to-{it}", "topic": it, "rate": "1/s"}} for it in topics]
    app = {"program": {"name": "app", "run": ["python", "store.py", use, store]}}
    it = witness(folder, "no_stalls", faults=[], phases=LONG, topology=topology, workload=[*feeds, app])
    assert (f"stalls at {store}-0" in it.trial("run it --require no_stalls", code)) == bool(code)


@pytest.mark.parametrize(
    "action",
    [
        {"pause": {"node": "app"}},
        {"network_partition": {"sides": [["app"], ["all:brokers"]]}},
        {"network_partition": {"sides": [["app"], ["broker-1"]]}},
        {"crash": {"node": "all:brokers"}},
        {"pause": {"node": "all:brokers"}},
        {"clock_offset": {"node": "app", "by": "-1h"}},
        {"fail_request": {"node": "app", "api": "FETCH"}},
        {"fail_request": {"node": "app", "api": "HEARTBEAT", "error": "NOT_COORDINATOR"}},
        {"drop": {"from": "app", "to": "all:brokers", "api": "FETCH"}},
        {"half_open": {"from": "app", "to": "all:brokers"}},
    ],
)
def test_a_long_fault_is_no_finding(folder: Path, action: object) -> None:
    it = witness(folder, "no_stalls", "fixed", faults=fault(action, "75s"), phases=LONG)
    it.trial("run it --require no_client_findings")


@pytest.mark.parametrize(
    ("change", "event"),
    [
        ('topology.topics.0.config={"retention.ms":3000,"segment.bytes":1500}', "log.start"),
        ('topology.topics.0.config={"cleanup.policy":"compact","segment.bytes":1500}', "log.cleaned"),
        ('workload.0.producer.transactions={"for":"1s","abort":0.5}', "txn.marker"),
    ],
)
def test_offsets_without_records_are_not_skipped(folder: Path, change: str, event: str) -> None:
    it = witness(folder, "no_stalls", "pauses", faults=[], phases=LONG)
    changes = [change, 'workload.0.producer.keys={"cycle":{"count":3}}']
    changes.append("topology.broker_config[log.retention.check.interval.ms]=1000")
    it.trial("run it --require no_client_findings --set " + " --set ".join(changes))
    assert it.result()["events"][event] > 0


def test_the_sequence_number_of_a_rejected_batch_is_free(folder: Path) -> None:
    it = witness(folder, "no_sequence_reuse", "fixed", faults=[])
    report = it.trial('run it --require no_client_findings --set topology.topics.0.config={"max.message.bytes":999}')
    assert "29 acknowledged" in report
    assert "app uses acks=all, enable.idempotence=true, request.timeout.ms=1000" in report


def test_verify_has_no_findings(folder: Path) -> None:
    verify = {"run": ["python3", "-S", "client.py", "produce", "forgets_sequence"]}
    it = witness(folder, "no_sequence_reuse", "forgets_sequence", faults=[], verify=verify)
    it.trial("run it")
    assert [found["program"] for found in it.result()["client_findings"]] == ["app"]


def test_a_consumer_skips_after_its_own_timeout(folder: Path) -> None:
    report = witness(folder, "no_stalls", "resets").trial("run it --require no_skipped_offsets", 1)
    assert "was closed without a response" in report


def test_a_producer_stalls(folder: Path) -> None:
    it = witness(folder, "no_sequence_reuse", "stalls", phases=LONG)
    assert "app sends no record for" in it.trial("run it --require no_client_findings", 1)
    # One whose last record has expired sends the same requests.
    assert "app sends no record for" in it.trial("run it --require no_stalls")
    assert it.result()["client_findings"][0]["uncertain"]


@pytest.mark.parametrize(("mode", "code"), [("hoards", 1), ("pauses", 0)])
def test_a_silence_counts_if_it_lasts_until_the_program_is_stopped(folder: Path, mode: str, code: int) -> None:
    it = witness(folder, "no_stalls", mode, faults=[], phases={"chaos": "110s", "settle": "20s"})
    report = it.trial("run it --require no_stalls --set workload.1.program.until=100s", code)
    assert ("app stalls at orders-0" in report) == bool(code)


def test_a_consumer_stalls_although_it_fetches(folder: Path) -> None:
    assert "it got these records" in witness(folder, "no_stalls", "refetches").trial("run it --require no_stalls", 1)


def test_a_consumer_stalls_with_the_last_records_fetched(folder: Path) -> None:
    it = witness(folder, "no_stalls", "hoards", faults=[])
    assert "it has the records before @101" in it.trial("run it --require no_stalls", 1)


def test_a_consumer_keeps_a_dead_coordinator(folder: Path) -> None:
    faults = fault({"crash": {"node": "leader:__consumer_offsets-0"}}, "35s")
    it = witness(folder, "no_stale_brokers", "keeps_coordinator", faults=faults)
    assert "is the coordinator of group ledger" in it.trial("run it --require no_stale_brokers", 1)


def test_a_consumer_repeats_a_request_without_backoff(folder: Path) -> None:
    it = witness(folder, "no_busy_retries", "hammers", faults=[])
    assert "app retries FETCH after OFFSET_OUT_OF_RANGE" in it.trial("run it --require no_busy_retries", 1)
