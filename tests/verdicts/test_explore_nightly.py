"""`nemesis.explore`: a campaign that is long enough to learn from its results."""

import json
from pathlib import Path
from typing import Any

import pytest
from test_explore import FUZZ, READER, WRITER, runs, trial, write


def test_feedback_chooses_the_same_seeds_with_any_number_of_jobs(tmp_path: Path) -> None:
    write(tmp_path, f"[ -f a ] && echo restarted; {WRITER}", explore=True, longest="1s")
    one, two = (runs(trial(tmp_path, f"{FUZZ} --seeds 40 --format jsonl --jobs {it} --out j{it}")) for it in (1, 3))
    assert one == two
    assert len(set(one.values())) == 40


@pytest.mark.parametrize("limit", ["", """--set require=[{"produce_latency":{"max":"10m"}}]"""])
def test_batches_and_latency_are_drawn_unless_latency_is_required(tmp_path: Path, limit: str) -> None:
    write(tmp_path, f"exec {READER}", explore=True, longest="1s")
    trial(tmp_path, f'run app --seed 0xb7a9c03200000102 --set workload.0.producer.keys="any" {limit} --out out')
    written = (tmp_path / "out/latest/scenario.json").read_text()
    assert ('"linger.ms"' in written, '"links"' in written) == (not limit, not limit)
    assert "identical to the recording" in trial(tmp_path, "replay --out out")


def test_a_client_with_a_long_timeout_recovers_from_a_lost_request(tmp_path: Path) -> None:
    reader = "exec kcat -E -q -u -b kafka:9092 -C -t orders -X socket.timeout.ms=300000 -f '%o\\n' > read"
    write(tmp_path, reader, explore=["requests"])
    verify = "a=$(kcat -q -e -b kafka:9092 -C -t orders -f '%o\\n' | wc -l); sleep 20; [ $(wc -l < read) = $a ]"
    file = tmp_path / "app.scenario.json"
    file.write_text(json.dumps({**json.loads(file.read_text()), "verify": {"run": ["sh", "-c", verify]}}))
    # A restart would empty the file.
    assert "no failures in 30 runs" in trial(tmp_path, f'{FUZZ} --seeds 30 --set nemesis.except=["kills"]')


@pytest.mark.parametrize(("themes", "seeds"), [(["quotas", "races"], 20), (True, 60)])
def test_each_plan_is_a_valid_scenario(tmp_path: Path, themes: object, seeds: int) -> None:
    write(tmp_path, f"exec {READER} -u > read", explore=themes, keep={"brokers": "nothing"})
    for seed in range(seeds):
        trial(tmp_path, f"run app --seed {seed} --until 1ms --set workload.1.program.max_count=5 --out out{seed}")
        assert "identical to the recording" in trial(tmp_path, f"replay --out out{seed}"), seed


def plans(folder: Path, seeds: range) -> list[list[dict[str, Any]]]:
    """The faults of each seed."""
    for seed in seeds:
        trial(folder, f"run app --seed {seed} --until 1ms --set workload.1.program.max_count=2 --out out{seed}")
    return [json.loads((folder / f"out{it}/latest/scenario.json").read_text()).get("faults", []) for it in seeds]


def test_the_first_family_has_an_outage_and_a_rebalance_with_a_dead_leader(tmp_path: Path) -> None:
    write(tmp_path, f"exec {READER}", explore=True, keep={"brokers": "nothing"})
    outage, machine = plans(tmp_path, range(9, 16, 6))
    assert outage[0]["do"]["crash"]["node"] == "all:brokers"
    assert [next(iter(it["do"])) for it in machine] == ["crash", "add_instance"]


POOL = """
import os, sys
from concurrent.futures import ThreadPoolExecutor
from time import sleep
journal, pool = os.open("journal", os.O_WRONLY | os.O_CREAT), ThreadPoolExecutor(4)
list(pool.map(sleep, [0.1] * 4))
for line in sys.stdin:
    pool.submit(os.write, journal, b"done")
"""


def test_workers_stall_before_each_opening(tmp_path: Path) -> None:
    (tmp_path / "pool.py").write_text(POOL)
    write(tmp_path, f"{READER} -u -f '%o\\n' | python3 pool.py", explore=True, between=["5s", "25s"])
    file = tmp_path / "app.scenario.json"
    file.write_text(json.dumps({**json.loads(file.read_text()), "phases": {"chaos": "30s"}}))
    assert [it[0]["id"] for it in plans(tmp_path, range(2, 5))] == ["worker_races-1"] * 3
