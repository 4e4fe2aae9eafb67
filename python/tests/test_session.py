"""The fixture `kafka_session`, in a pytest session of its own."""

import subprocess
import sys
from pathlib import Path

CONFTEST = """
import pytest

@pytest.fixture(scope="session")
def kafka_session_args():
    return {"brokers": 1, "topics": ["orders"]}

@pytest.fixture(scope="session")
def application(kafka_session):
    return kafka_session
"""
FIRST = """
def test_leaves_faults(application):
    application.create_topic("kept")
    application.crash("controller:standby")
    application.next("Produce", close=True)
"""
SECOND = """
import pytest

@pytest.mark.kafka(topics=["orders", "payments"])
def test_finds_it_settled(kafka_session):
    assert kafka_session.topics() == ["kept", "orders", "payments"]
    assert kafka_session.who("all:brokers") == ["broker-1"]
    assert "down" not in kafka_session.status()

@pytest.mark.kafka(topics=["own"], brokers=1)
def test_has_both(kafka, kafka_session):
    assert kafka.topics() == ["own"] and "own" not in kafka_session.topics()

@pytest.mark.kafka(brokers=2)
def test_wants_another(kafka_session): ...

@pytest.mark.kafka(topic="orders")
def test_misspells(kafka): ...
"""


def test_modules_share_one_cluster_that_settles(tmp_path: Path) -> None:
    for name, text in {"conftest": CONFTEST, "test_first": FIRST, "test_second": SECOND}.items():
        (tmp_path / f"{name}.py").write_text(text)
    run = subprocess.run([sys.executable, "-m", "pytest"], cwd=tmp_path, capture_output=True, text=True, check=False)
    for part in [
        "3 passed, 1 warning, 2 errors",
        "test_first.py::test_leaves_faults\n",
        "a marker cannot change brokers of kafka_session",
        "'topic'; it takes scenario, topics",
    ]:
        assert part in run.stdout, run.stdout
