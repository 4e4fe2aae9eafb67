"""Late is not lost: sinks that upload seldom, sweepers, late duplicates, and consumers that hold their records."""

import json
import re
from pathlib import Path

from arrivals import EACH_ORDER, FILE, SIX, Json, forwarding, run, shell, shop

# `run` sets a short `within` unless an entry has one.
DEFAULT: Json = {"within": None}
SMALL: Json = {"brokers": 1}


def test_a_sink_that_uploads_after_five_minutes_passes(folder: Path) -> None:
    result = run(folder, [SIX, forwarding("uploads 300")], {**FILE, **DEFAULT}, **SMALL)
    result.expect("PASS", "all 6 accepted records", "6 of 6 accepted records arrived late, after")


def test_a_record_that_a_sweeper_sends_again_is_late(folder: Path) -> None:
    post = "curl -s -d $order http://pay/charges"
    worker = shell(f"{EACH_ORDER} n=$((n+1)); if [ $n = 3 ]; then (sleep 137; {post}) & else {post}; fi; done")
    result = run(folder, [SIX, {"http_stub": {"name": "pay"}}, worker], {"stub": "pay", **DEFAULT}, **SMALL)
    result.expect("PASS", "1 of 6 accepted records arrived late, after 137 s (the slowest: id 710000003")


def test_a_duplicate_after_five_minutes_fails(folder: Path) -> None:
    repeater = shell("sleep 300; row=$(head -1 booked); echo $row >>booked; sleep 999")
    result = run(folder, [*shop(), repeater], {**FILE, "exactly_once": True, **DEFAULT}, **SMALL)
    result.expect("FAIL", "arrived more than once")


def test_rows_that_vanish_during_the_wait_are_no_pass(folder: Path) -> None:
    result = run(folder, [*shop(), shell("sleep 25; : >booked")], {**FILE, "exactly_once": True, "within": "30s"})
    result.expect("INCONCLUSIVE", "7 of 7 accepted requests had arrived, but file booked no longer has them")


def test_a_request_is_also_late_before_the_programs_are_idle(folder: Path) -> None:
    post = "curl -s -d $order http://pay/charges"
    worker = shell(f"{EACH_ORDER} n=$((n+1)); if [ $n = 1 ]; then (sleep 4; {post}) & else {post}; fi; done")
    result = run(folder, [SIX, {"http_stub": {"name": "pay"}}, worker], {"stub": "pay", "within": "3s"}, **SMALL)
    result.expect("PASS", "1 of 6 accepted records arrived late, after 4.")


def test_a_live_member_that_hangs_is_neither_a_loss_nor_a_pass(folder: Path) -> None:
    result = run(folder, [SIX, forwarding("hangs")], {**FILE, "within": "1s"}, **SMALL).expect(
        "INCONCLUSIVE",
        "4 of 6 accepted records have not arrived in file booked",
        "worker, a live consumer of group sink, holds them without a commit.",
        "First: id 710000003, orders-0@2, fetched at",
    )
    assert re.search(r"`trial replay --at [\d.]+s --stacks worker`", result.text)


def test_a_sink_that_assigns_itself_its_partitions_holds_its_records(folder: Path) -> None:
    result = run(folder, [SIX, forwarding("uploads 300 assigns")], {**FILE, "within": "1s"}, **SMALL)
    result.expect("INCONCLUSIVE", "6 of 6 accepted records have not arrived", "a live consumer of group sink")


def test_a_rejected_request_that_a_sweeper_books_fails(folder: Path) -> None:
    sweeper = shell("""sleep 45; echo '{"id":710000005}' >>booked; sleep 999""")
    run(folder, [*shop(), sweeper], {**FILE, "within": "60s"}, **SMALL).expect(
        "FAIL", "refused requests arrived anyway"
    )


def test_a_consumer_that_has_left_its_group_holds_nothing(folder: Path) -> None:
    run(folder, [SIX, forwarding("leaves")], {**FILE, "within": "1s"}, **SMALL).expect(
        "FAIL", "4 of 6 accepted records never arrived", "group sink has not committed orders-0@2", "no live member"
    )


def test_the_command_of_verify_runs_again_after_an_upload(folder: Path) -> None:
    verify = {"arrives": [], "run": ["sh", "-c", "[ $(wc -l <booked) = 6 ]"]}
    run(folder, [SIX, forwarding("uploads 170")], verify=verify, **SMALL).expect("PASS")


def test_shrink_does_not_take_a_late_input_for_the_lost_one(folder: Path) -> None:
    """The crash alone delays the last inputs by 100 s. With the pause after it, they are lost."""
    script = """
        [ -e began ] && { from=$(date +%s); sleep 1; [ $(($(date +%s) - from)) -lt 3 ] || exec sleep 9999; sleep 100; }
        touch began; exec kcat -CquE -b kafka:9092 -t orders -o beginning >>booked"""
    faults = [
        {"id": "crash", "when": {"at": "1200ms"}, "do": {"crash": {"node": "worker"}}, "for": "100ms"},
        {"id": "pause", "when": {"at": "1800ms"}, "do": {"pause": {"node": "worker"}}, "for": "4s"},
    ]
    words = "shrink --time=0s --runs=6 --jobs=1 -o small.json"
    run(folder, [SIX, shell(script)], {**FILE, **DEFAULT}, faults=faults, words=words, **SMALL)
    small = json.loads((folder / "small.json").read_text())
    assert [it["id"] for it in small["faults"]] == ["crash", "pause"]
    assert "within" not in small["verify"]["arrives"][0]
