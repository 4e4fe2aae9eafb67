"""A compose project in a folder, for the tests of `trial new --from`."""

import json
import os
import re
import subprocess
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

KAFKA = """\
services:
  broker:
    image: apache/kafka:4.3.1
    ports: ["19092:19092"]
    environment: &kafka
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_LISTENERS: IN://:29092,HOST://:19092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: IN://broker:29092,HOST://localhost:19092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: IN:PLAINTEXT,HOST:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: IN
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: 1
"""


@dataclass
class Project:
    folder: Path
    # No test may reach a container engine.
    env: dict[str, str] = field(default_factory=lambda: {"TRIAL_IMAGE_TOOL": "none"})
    # The most seconds that a command may take.
    limit: int | None = None

    def write(self, services: str, files: dict[str, str] | None = None, start: str = KAFKA) -> Project:
        for name, text in {"compose.yaml": start + services, **(files or {})}.items():
            (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / name).write_text(text)
        return self

    def trial(self, *words: str, code: int = 0) -> str:
        """The output, with single spaces."""
        typed = [os.environ["TRIAL"], "--no-ci", *words]
        env = os.environ | self.env
        ended = subprocess.run(
            typed, cwd=self.folder, env=env, capture_output=True, text=True, check=False, timeout=self.limit
        )
        assert ended.returncode == code, ended.stdout + ended.stderr
        return " ".join((ended.stdout + ended.stderr).split())

    def new(self, *words: str, code: int = 0) -> str:
        return self.trial("new", "shop", "--from", "compose.yaml", *words, code=code)

    def scenario(self) -> dict[str, Any]:
        return dict(json.loads(re.sub(r"(?m)^ *//.*", "", (self.folder / "shop.scenario.json").read_text())))

    def nodes(self) -> dict[str, Any]:
        return {it["name"]: it for actor in self.scenario()["workload"] for it in actor.values()}

    def run(self, *faults: dict[str, Any], code: int = 0) -> str:
        """A short run with only these faults."""
        scenario = self.scenario() | {"faults": faults, "phases": {"chaos": "12s", "settle": "10s"}}
        del scenario["nemesis"]
        (self.folder / "short.scenario.json").write_text(json.dumps(scenario))
        return self.trial("run", "short.scenario.json", code=code)
