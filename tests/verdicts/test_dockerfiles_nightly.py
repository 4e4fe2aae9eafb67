"""The recorded answers are those of Buildah, and a database runs behind a wrapper. Needs Buildah and PostgreSQL."""

import json
from pathlib import Path

import dockerfiles
import pytest
from composing import Project


def test_buildah_gives_the_recorded_answers() -> None:
    assert dockerfiles.answers() == json.loads(dockerfiles.RECORDED.read_text())


@pytest.mark.parametrize(
    "service",
    [
        'image: "postgres:15", entrypoint: sh -c "echo wrapped && exec docker-entrypoint.sh postgres -p 5433"',
        'image: "postgres:15", command: sh -c "echo wrapped | tee /var/lib/postgresql/a && exec postgres -p 5433"',
        "build: db, command: postgres -p 5433",
    ],
)
def test_a_database_runs_behind_its_wrapper_and_a_job_logs_in(tmp_path: Path, service: str) -> None:
    files = {
        "db/Dockerfile": 'FROM postgres:15\nCOPY start.sh /usr/local/bin/\nENTRYPOINT ["start.sh"]',
        "db/start.sh": '#!/bin/sh\necho wrapped\nexec docker-entrypoint.sh "$@"',
        "seed.sh": "psql -h db -p 5433 -c 'create table t as select 7'",
    }
    project = Project(tmp_path).write(f"  db: {{ {service}, environment: [POSTGRES_PASSWORD=hush-1] }}", files)
    jobs = ["--run", "app=sleep 99", "--run", "seed=sh seed.sh", "--ready", "seed=exit"]
    assert "MISSING" not in project.new(*jobs, "--verify", "psql -h db -p 5433 -Atc 'table t' | grep 7")
    project.run()
    assert "wrapped" in (tmp_path / "target/trial/latest/logs/db.log").read_text()
