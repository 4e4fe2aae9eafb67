"""`nemesis.explore`: faults are aimed at what a program does, and a campaign says what it has met."""

import json
import os
import subprocess
from pathlib import Path
from typing import Any

import pytest

READER = "kcat -E -q -b kafka:9092 -G readers -X auto.offset.reset=earliest -X session.timeout.ms=6000 orders"
WRITER = "for i in $(seq 12); do echo $i > a; sleep 1; done"
FUZZ = "fuzz app --base 1 --shrink-time 0s --run-timeout 10m"


def trial(folder: Path, words: str) -> str:
    typed = [os.environ["TRIAL"], *words.split(), "--no-ci"]
    ended = subprocess.run(typed, cwd=folder, capture_output=True, text=True, check=False)
    return ended.stdout + ended.stderr


def write(folder: Path, command: str, **nemesis: object) -> None:
    feed = {"producer": {"name": "feed", "topic": "orders", "rate": "5/s"}}
    scenario = {
        "version": 1,
        "name": "app",
        "topology": {
            "controllers": 1,
            "brokers": 3,
            "broker_config": {"offsets.topic.num.partitions": 1},
            "topics": [{"name": "orders", "partitions": 3, "replication": 3}],
        },
        "workload": [feed, {"program": {"name": "app", "run": ["sh", "-c", command]}}],
        "nemesis": {"between": ["5s", "7s"], **nemesis},
        "phases": {"chaos": "8s"},
    }
    (folder / "app.scenario.json").write_text(json.dumps(scenario))


def met(out: Path) -> dict[str, Any]:
    return dict(json.loads(next(out.rglob("summary.json")).read_text())["scenarios"][0]["met"])


def runs(text: str) -> dict[int, tuple[str, str]]:
    lines = [json.loads(line) for line in text.splitlines() if line.startswith("{")]
    return {it["index"]: (it["seed"], it["trace"]) for it in lines if "index" in it}


def test_a_campaign_says_what_was_met_and_shards_add_up(tmp_path: Path) -> None:
    write(tmp_path, READER, explore=["elections", "files", "all_brokers_down"])
    for shard in (1, 2):
        trial(tmp_path, f"{FUZZ} --seeds 2 --shard {shard}/2 --out s{shard}")
    text = trial(tmp_path, "merge s1 s2 -o all")
    has, never = " ".join(text.split()).split("app has never met")
    assert "app has met, in 2 runs faults elections (2)" in has
    for part in ("session.timeout.ms (6s)", "files: no program writes files", 'all_brokers_down: it needs "keep"'):
        assert part in never
    errors = met(tmp_path / "all")["programs"]["app"]["errors"]
    assert errors["JOIN_GROUP"]["MEMBER_ID_REQUIRED"] == 2
    assert 0 in errors["FETCH"].values()
    assert "PRODUCE" not in errors


def test_a_seed_gives_the_run_of_the_campaign(tmp_path: Path) -> None:
    write(tmp_path, WRITER, explore=["kills"], longest="1s")
    one = runs(trial(tmp_path, f"{FUZZ} --seeds 2 --format jsonl --jobs 1 --out j1"))
    # The program has no commits or fetches, and no kill waits for one.
    assert met(tmp_path / "j1")["themes"] == {"kills": 2}
    seed, digest = one[1]
    assert digest in trial(tmp_path, f"run app --seed {seed} --format json --out out")
    assert "identical to the recording" in trial(tmp_path, "replay --out out")


def test_an_outage_outlasts_a_timeout_and_records_without_keys_reach_all_partitions(tmp_path: Path) -> None:
    write(tmp_path, READER, explore=["outages"])
    text = trial(tmp_path, "run app --only program.fetch --out out")
    assert all(f"orders-{it}" in text for it in range(3))
    assert "UNKNOWN_MEMBER_ID" in trial(tmp_path, "trace show --only program.response --out out")


def test_the_records_of_added_partitions_are_read(tmp_path: Path) -> None:
    write(tmp_path, f"exec {READER}", explore=["added_partitions"])
    text = trial(tmp_path, 'run app --set workload.0.producer.keys="any" --only program.fetch --out out')
    assert "orders-3" in text
    assert "PASS" in text
    assert "adds-partitions fails" not in text


@pytest.mark.parametrize(
    ("nemesis", "error"),
    [
        ({"explore": ["electons"]}, "did you mean `elections`"),
        ({"explore": True, "weights": {"crash": 1}}, "`weights` has no effect with `explore`"),
        ({"explore": ["kills"], "except": ["kills"]}, "no theme to choose from"),
        ({"weights": {"crash": 1}}, "the nemesis has no `every`"),
    ],
)
def test_a_wrong_nemesis_is_refused(tmp_path: Path, nemesis: dict[str, object], error: str) -> None:
    write(tmp_path, "true", **nemesis)
    assert error in trial(tmp_path, "check app")


@pytest.mark.parametrize(
    ("theme", "kind", "shown"),
    [
        ("quotas", "quota.throttle", "of client-id app"),
        ("stale_metadata", "program.response", "broker-2 error=NOT_COORDINATOR"),
        ("hangs", "program.request", "LEAVE_GROUP"),
    ],
)
def test_a_correct_reader_meets_a_theme_and_catches_up(tmp_path: Path, theme: str, kind: str, shown: str) -> None:
    write(tmp_path, f"exec {READER} -u -X max.poll.interval.ms=6000 > read", explore=[theme])
    sets = '--set require=["no_gaps","no_stalls","no_stale_brokers"]'
    # kcat exits after it has exceeded max.poll.interval.ms.
    sets += " --set workload.1.program.may_fail=true" if theme == "hangs" else ""
    assert "PASS" in trial(tmp_path, f"run app --seed 1 {sets} --out out")
    lines = trial(tmp_path, f"trace show --only {kind} --out out").splitlines()
    # The reader also leaves its group at the end of the run.
    assert sum(shown in it for it in lines) > 1
