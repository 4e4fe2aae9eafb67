"""Records a run of one program `app`, for the tests of `replay --exec` and `replay --debug`."""

import json
import os
import subprocess
from pathlib import Path

TRIAL = [os.environ["TRIAL"], "--no-ci", "--out=out"]


def trial(folder: Path, *words: str, typed: str = "") -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [*TRIAL, *words], cwd=folder, input=typed, capture_output=True, text=True, check=False, timeout=600
    )


def scenario(folder: Path, run: list[str], program: dict[str, object] | None = None, **more: object) -> None:
    """Writes `it.json`. It has a seed, so it can be replayed without a run."""
    it = {
        "version": 1,
        "name": "it",
        "seed": "1",
        "topology": {
            "controllers": 1,
            "brokers": 1,
            "broker_config": {"offsets.topic.num.partitions": 1, "offsets.topic.replication.factor": 1},
            "topics": [{"name": "orders", "partitions": 1, "replication": 1}],
        },
        "workload": [
            {"producer": {"name": "feed", "topic": "orders", "rate": "2/s"}},
            {"program": {"name": "app", "run": run, **(program or {})}},
        ],
        "phases": {"chaos": "12s", "settle": "10s"},
        **more,
    }
    (folder / "it.json").write_text(json.dumps(it))


def crash(at: str) -> list[object]:
    """`app` is away for a second."""
    return [{"id": "crash", "when": {"at": at}, "do": {"crash": {"node": "app"}}, "for": "1s"}]
