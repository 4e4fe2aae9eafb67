"""Broken programs are not green, and correct ones are not red, however unusual they are."""

import pytest

CRASH = [{"id": "crash", "when": {"at": "10s"}, "do": {"crash": {"node": "app"}}, "for": "3s"}]
WRITER = {"feed": False, "require": ["no_loss"]}
READER = {"require": ["no_gaps", {"lag": {"max_records": 0}}]}
VERIFIED = {"verify": "parts.py all_booked", "faults": CRASH}


@pytest.mark.parametrize(
    ("name", "scenario", "verdict", "why"),
    [
        ("misspells_the_host", WRITER, "INCONCLUSIVE", "asks for the host kafak"),
        ("forgets_to_subscribe", {}, "INCONCLUSIVE", "app got none of"),
        ("forgets_to_flush", WRITER, "INCONCLUSIVE", "neither sent nor got"),
        ("sends_too_much", WRITER, "INCONCLUSIVE", "MESSAGE_TOO_LARGE"),
        ("never_commits_its_transaction", WRITER, "INCONCLUSIVE", "never committed a transaction"),
        ("stops_after_50", READER, "FAIL", "app exited with code 0 at"),
        ("never_resumes_a_partition", READER, "FAIL", "FAIL lag"),
        ("dies_of_a_poison_record", {"may_fail": True}, "FAIL", "neither a fault nor a starting peer"),
        ("restarts_at_the_end", {**READER, "faults": CRASH}, "FAIL", "FAIL no_gaps"),
        ("commits_before_it_books", VERIFIED, "FAIL", "orders are not booked"),
    ],
)
def test_broken(trial, name, scenario, verdict, why):
    trial(f"broken.py {name}", **scenario).expect(verdict, why)


@pytest.mark.parametrize(
    ("name", "scenario"),
    [
        ("starts_after_a_minute", READER | VERIFIED),
        ("assigns_its_partitions", READER | VERIFIED),
        ("has_no_group", READER | VERIFIED),
        ("never_commits", {"require": ["no_gaps"], **VERIFIED}),
        ("connects_every_40_seconds", READER | {"verify": VERIFIED["verify"]}),
        ("needs_half_a_second_a_record", READER | {"verify": VERIFIED["verify"]}),
        ("subscribes_to_a_pattern", READER | VERIFIED),
        ("relays_exactly_once", {"require": ["no_loss", "no_gaps", "no_duplicate_processing"], **VERIFIED}),
        ("lingers_for_45_seconds", WRITER),
        ("sends_equal_tombstones_and_aborts_half", WRITER),
    ],
)
def test_correct(trial, name, scenario):
    trial(f"unusual.py {name}", **scenario).expect("PASS")
