"""A folder with a scenario whose producer `feed` has an `input`."""

import json
import os
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any

REGISTRY = {"schema_registry": {"name": "registry"}}
ORDER_AVRO = json.dumps(
    {
        "type": "record",
        "name": "Order",
        "fields": [
            {"name": "tags", "type": {"type": "map", "values": "int"}, "default": {}},
            {"name": "id", "type": "long"},
            {"name": "state", "type": {"type": "enum", "name": "State", "symbols": ["NEW", "PAID"]}, "default": "NEW"},
        ],
    }
)
ORDER_PROTO = 'syntax = "proto3";\nmessage Order { map<string, int32> tags = 1; int64 id = 2; }\n'


def producer(given: object, name: str = "feed", **more: object) -> object:
    return {"producer": {"name": name, "topic": "orders", "rate": "20/s", "input": given, **more}}


@dataclass
class Shop:
    folder: Path

    def write(self, files: dict[str, str]) -> None:
        for name, text in files.items():
            path = self.folder / "shop" / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(text.encode(errors="surrogateescape"))

    def scenario(self, *workload: object, brokers: int = 1, **more: object) -> None:
        topics = [{"name": name, "partitions": 1, "replication": brokers} for name in ("orders", "copies")]
        config = {"offsets.topic.num.partitions": 1, "offsets.topic.replication.factor": 1}
        topology = {"controllers": 1, "brokers": brokers, "topics": topics, "broker_config": config}
        whole = {"version": 1, "name": "it", "topology": topology, "workload": workload}
        whole |= {"phases": {"chaos": "5s", "settle": "20s"}, **more}
        self.write({"it.scenario.json": json.dumps(whole, indent=1)})

    def trial(self, words: str, code: int = 0, what: str = "shop/it.scenario.json") -> str:
        """Runs outside of the scenario's folder, and returns the output in one line."""
        typed = [os.environ["TRIAL"], *words.split(), what, "--no-ci", "--out=out"]
        ended = subprocess.run(typed, cwd=self.folder, capture_output=True, text=True, check=False)
        assert ended.returncode == code, ended.stdout + ended.stderr
        return " ".join((ended.stdout + ended.stderr).split())

    def written(self, name: str) -> list[Any]:
        """The JSON lines that a program of the last run has written."""
        [file] = (self.folder / "out/latest").resolve().rglob(name)
        return [json.loads(line) for line in file.read_text().splitlines()]
