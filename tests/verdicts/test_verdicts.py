"""The verdicts about programs: each requirement fails and holds, and a run that has tested nothing is inconclusive."""

import json
import re
from collections.abc import Callable

import pytest
from conftest import Result
from kafka_trial import Simulation, SimulationFailed

BOOKS, BOOKED = "services.py books", "parts.py all_booked"
UNCHECKED = "the programs' results were not checked"
LAG = {"lag": {"group": "ledger", "max_records": 0, "max": "10s"}}
WAIT = {"produce_latency": {"client": "app", "max": "2s"}}


def fault(lasts, at="5s", **action):
    return [{"id": "it", "when": {"at": at}, "do": action, "for": lasts}]


LEADER_ISOLATED = fault("12s", cut={"sides": [["leader:orders-0"], ["followers:orders-0", "all:controllers"]]})


def seconds(result):
    return float(re.search(r"([\d.]+) s simulated", result.text)[1])


def test_all_requirements_hold_for_a_healthy_producer_and_consumer(trial):
    required = ["no_loss", "no_gaps", "no_duplicate_processing", "no_rewinds", "no_refusals", LAG, WAIT]
    result = trial("services.py writes all", BOOKS, feed=False, verify=BOOKED, require=required)
    result.expect("PASS", "app 150 acknowledged", "ledger 150 processed", without=[UNCHECKED])


@pytest.mark.parametrize("words", ["0", "0 same", "1", "1 same"])
def test_no_loss_counts_the_records_that_the_log_lacks(trial, words):
    store = {"consumer": {"name": "store", "topic": "orders", "group": "store"}}
    result = trial(
        f"services.py writes {words}",
        BOOKS,
        feed=False,
        clients=[store],
        verify="parts.py count",
        faults=LEADER_ISOLATED,
        require=["no_loss"],
    )
    result.expect("FAIL", "FAIL no_loss", "0 acknowledged, 150 sent with acks=0" if "0" in words else "(acks=1)")
    stored, clients = int((result.folder / "out/latest/files/count").read_text()), result.clients()
    assert clients["producers"][0]["lost"] == 150 - stored
    assert [it["ledger"] for it in clients["groups"]] == [{"processed": stored, "unreadable": 150 - stored}] * 2


def test_no_loss_holds_with_acks_all_and_wait_does_not(trial):
    result = trial("services.py writes all", feed=False, faults=LEADER_ISOLATED, require=["no_loss", WAIT])
    result.expect("FAIL", "FAIL produce_latency", "app 150 acknowledged;", without=["no_loss"])


def test_a_producer_that_stops_asking_is_no_bug_of_the_cluster(trial):
    faults = fault("10s", drop={"from": "app", "to": "all:brokers", "api": "PRODUCE"})
    trial("services.py freezes", feed=False, faults=faults).expect("PASS but", "of app got no response")


def test_lag_fails_for_a_hung_consumer(trial):
    result = trial("services.py hangs", require=[{"lag": {"max": "10s"}}])
    result.expect("FAIL", "FAIL lag", "had fetched the record, and did not commit it")


@pytest.mark.parametrize(("node", "verdict"), [("app", "FAIL"), ("controller-1", "PASS")])
def test_lag_counts_a_first_start_if_a_fault_delays_it(trial: Callable[..., Result], node: str, verdict: str) -> None:
    faults = fault("15s", at="3s", cut={"sides": [[node], ["all:brokers" if node == "app" else "app"]]})
    trial(BOOKS, faults=faults, require=[{"lag": {"max": "10s"}}]).expect(verdict)


def test_a_dead_consumer_does_not_process_its_records(trial: Callable[..., Result]) -> None:
    result = trial("services.py quits", require=[{"lag": {"max": "10s"}}])
    result.expect("FAIL", "to be redelivered", "no member of ledger ran", without=["to be processed", "had fetched"])


@pytest.mark.parametrize(
    ("stall", "limits", "verdict"),
    [
        (12, {"max": "10s"}, "INCONCLUSIVE"),
        (12, {"p99": "2s"}, "INCONCLUSIVE"),
        (12, {"max": "20s"}, "PASS"),
        (3, {"max": "2s"}, "INCONCLUSIVE"),
        (0, {"p99": "2s"}, "INCONCLUSIVE"),
        (0, {"p99": "10s"}, "PASS"),
    ],
)
def test_the_wire_cannot_decide_lag_if_a_commit_is_later_than_the_limit(trial, stall, limits, verdict):
    result = trial(f"services.py stalls {stall}", require=[{"lag": limits}]).expect(verdict)
    assert ("lag is undecided: ledger fetched records in time" in result.text) == (verdict != "PASS")


@pytest.mark.parametrize("interval", [0, 1000])
@pytest.mark.parametrize(("stall", "verdict"), [(4, "INCONCLUSIVE"), (0, "PASS")])
def test_a_short_hang_shows_between_frequent_commits(trial, interval, stall, verdict):
    result = trial(f"services.py stalls_between_commits {stall} {interval}", require=[{"lag": {"max": "2s"}}])
    result.expect(verdict)


@pytest.mark.parametrize(("required", "offset"), [("no_gaps", 40), ("no_duplicate_processing", 0), ("no_rewinds", 0)])
def test_a_seek_breaks_a_requirement(trial, required, offset):
    trial(f"services.py seeks {offset}", require=[required]).expect("FAIL", f"FAIL {required}")


def test_the_wire_cannot_decide_duplicates_after_a_redelivery(trial):
    result = trial(BOOKS, faults=fault("1s", "9s", crash={"node": "app"}), require=["no_duplicate_processing"])
    result.expect("INCONCLUSIVE", "no_duplicate_processing is undecided")


@pytest.mark.parametrize(
    ("required", "why"),
    [
        (LAG, "group ledger never began"),
        ("no_gaps", "no consumer"),
        ("no_duplicate_processing", "no consumer"),
        (WAIT, "sent no record"),
    ],
)
def test_a_requirement_about_a_client_that_never_appears_fails(trial, required, why):
    trial("true", require=[required]).expect("FAIL", why)


@pytest.mark.parametrize(
    ("program", "why"),
    [
        ("sleep 100000", "app never reached a broker"),
        (f"{BOOKS} orders kafka:29092", ":29092, which is outside the simulation"),
        (f"{BOOKS} invoices", "records in orders: it reads invoices"),
    ],
)
def test_a_program_that_did_no_work_is_inconclusive(trial, program, why):
    trial(program).expect("INCONCLUSIVE", why)


def test_a_program_that_only_exits_for_lack_of_its_peer_is_inconclusive(trial):
    client = "bash -c ': </dev/tcp/other/80'"
    trial(client, "sleep 100000", may_fail=True).expect("INCONCLUSIVE", "app only crashed")


def test_a_campaign_that_tested_nothing_is_inconclusive_in_all_its_reports(trial, folder):
    why = "app never reached a broker"
    trial("sleep 100000", words="fuzz --seeds=2 --report=junit:../junit.xml").expect(
        "INCONCLUSIVE", "INCONCLUSIVE", why
    )
    assert re.search(f"<error[^>]*{why}", (folder.parent / "junit.xml").read_text())
    summary = json.loads((folder.parent / "out/fuzz/latest/summary.json").read_text())
    assert (summary["exit"], summary["scenarios"][0]["inconclusive"]["runs"]) == (3, 2)
    with pytest.raises(SimulationFailed, match="INCONCLUSIVE"):
        Simulation(folder, folder.parent / "out")("it", seeds=1)


@pytest.mark.parametrize("words", ["run", "fuzz --seeds=1"])
def test_a_pass_without_verify_says_so_and_a_second_program_need_not_speak_to_kafka(trial, words):
    trial(BOOKS, "sleep 100000", words=words).expect("PASS", UNCHECKED)


def test_verify_waits_for_a_consumer_that_batches(trial):
    trial("services.py batches", verify=BOOKED).expect("PASS")


def test_a_failed_verify_names_quiet(trial):
    trial("sleep 60; touch done", feed=False, verify="test -f done").expect("FAIL", "raise `verify.quiet`")


@pytest.mark.parametrize("program", ["beats", "syncs 1000"])
def test_heartbeats_do_not_keep_a_run_alive(trial, program):
    assert seconds(trial(f"services.py {program}", feed=False, verify="true").expect("PASS")) < 35


def test_slow_work_that_looks_like_a_heartbeat_gets_a_second_verify(trial):
    trial("services.py syncs 20", feed=False, verify="test -f done").expect("PASS", "verify ran twice")
    trial("services.py syncs 1000", feed=False, verify="echo FAIL never").expect("FAIL", "FAIL verify_passes")


def test_a_pause_before_the_commit_of_a_transaction_is_no_produce_latency(trial):
    trial("services.py commits_slowly", feed=False, require=[WAIT]).expect("PASS", without=["waited"])


def test_a_program_need_not_follow_its_own_topic(trial):
    trial("services.py keeps_state_in_a_topic", require=[{"lag": {"max_records": 0}}]).expect("PASS")


def test_a_system_call_that_a_program_can_do_without_is_a_note(trial):
    program = "python -c 'import ctypes; ctypes.CDLL(None).syscall(206, 1, 0)'"
    trial(program, feed=False, verify="true").expect("PASS", "app makes system call")
    trial(program, feed=False, verify="true", require=["no_refusals"]).expect("FAIL", "FAIL no_refusals")


def test_a_loss_by_a_reused_sequence_number_is_not_blamed_on_a_leader(trial):
    result = trial("libraries.py reuses_a_sequence", feed=False, require=["no_loss"])
    result.expect("FAIL", "1 acknowledged record is lost", "used sequence number 0 again", without=["acks=1"])


def test_the_first_request_of_a_program_can_create_a_topic(trial):
    trial("services.py asks_once", feed=False).expect("PASS")


def test_a_group_without_a_coordinator_is_inconclusive(trial):
    config = {"offsets.topic.replication.factor": 3}
    topology = {"controllers": 1, "brokers": 1, "broker_config": config, "topics": [{"name": "orders"}]}
    result = trial(BOOKS, "services.py writes all", feed=False, topology=topology)
    result.expect("INCONCLUSIVE", "never found the coordinator of ledger: COORDINATOR_NOT_AVAILABLE")


def test_a_second_verify_cannot_clear_a_failure_whose_records_the_first_has_consumed(trial):
    result = trial("services.py beats", feed=False, verify="services.py finds_a_record_once")
    result.expect("INCONCLUSIVE", "it is there")


def test_updates_of_one_key_are_no_heartbeats(trial):
    trial("services.py updates_one_key", feed=False).expect("PASS", "app 50 acknowledged")


def test_equal_batches_in_flight_are_different_records(trial):
    result = trial("services.py repeats_itself", BOOKS, feed=False, require=["no_duplicate_processing"])
    result.expect("PASS", "app 50 acknowledged")


def test_a_later_record_with_the_same_value_is_no_retry(trial):
    faults = fault("8s", shutdown={"node": "followers:orders-0"})
    required = [{"produce_latency": {"max": "30s"}}]
    result = trial("services.py never_retries", feed=False, faults=faults, require=required)
    result.expect("FAIL", "FAIL produce_latency")


def test_the_wire_cannot_decide_the_latency_of_records_that_never_left_the_library(trial):
    faults = fault("8s", "5350ms", crash={"node": "all:brokers"})
    trial("services.py never_retries", feed=False, faults=faults, require=[WAIT]).expect("INCONCLUSIVE", "undecided")


def test_a_consumer_of_the_wrong_topic_is_inconclusive_beside_a_producing_program(trial):
    trial("services.py writes all", f"{BOOKS} invoices", feed=False).expect("INCONCLUSIVE", "it reads invoices")


def test_no_gaps_fails_for_a_consumer_that_has_exited(trial):
    trial("broken.py stops_after_50", require=["no_gaps"]).expect("FAIL", "150 records are never processed")


def test_the_wire_cannot_decide_no_gaps_for_what_a_dead_process_had_fetched(trial):
    feed = {"producer": {"name": "feed", "topic": "orders", "rate": "10/s", "from": "5s", "until": "7s"}}
    faults = fault("1s", "9s", crash={"node": "app"})
    result = trial("broken.py restarts_at_the_end", feed=False, clients=[feed], faults=faults, require=["no_gaps"])
    result.expect("INCONCLUSIVE", "no_gaps is undecided")


@pytest.mark.parametrize("programs", [["books_a_shard 0 1", "books_a_shard 2"], ["has_a_new_group_at_each_start"]])
def test_a_group_does_not_lag_in_what_another_has_taken_over(trial, programs):
    faults, required = fault("1s", "9s", crash={"node": "app"}), [{"lag": {"max_records": 0}}]
    trial(*(f"services.py {it}" for it in programs), faults=faults, verify=BOOKED, require=required).expect("PASS")


def test_an_admin_job_needs_no_record(trial):
    trial("services.py adds_a_partition").expect("PASS")
