"""The plugin for pytest: the fixtures `kafka`, `kafka_session` and `simulate`."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import pytest

from . import markers
from .cluster import Cluster
from .simulation import Simulation

SESSION = pytest.StashKey[Cluster]()


def pytest_addoption(parser: pytest.Parser) -> None:
    group = parser.getgroup("trial")
    group.addoption("--trial-seeds", type=int, metavar="N", help="runs of each simulation, in place of the test's own")
    group.addoption("--trial-base", default="1", metavar="BASE", help="start of the series of seeds (default: 1)")


def pytest_configure(config: pytest.Config) -> None:
    arguments = "scenario, topics=, brokers=, config=, secure=, schema_registry=, set=, options="
    config.addinivalue_line("markers", f"kafka({arguments}): the fixture's cluster. Markers add up")


@pytest.fixture
def kafka(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """A new Kafka cluster for this test. The marker `kafka` has the arguments of `kafka_trial.Cluster`."""
    with Cluster(**markers.arguments(request.node)) as cluster:
        yield cluster
    _show(cluster.notes)


@pytest.fixture(scope="session")
def kafka_session_args() -> Mapping[str, Any]:
    """The arguments of `kafka_trial.Cluster` for `kafka_session`. Override this fixture in your top conftest.py."""
    return {}


@pytest.fixture(scope="session")
def kafka_session(pytestconfig: pytest.Config, kafka_session_args: Mapping[str, Any]) -> Iterator[Cluster]:
    """One Kafka cluster for all tests. It keeps its records, and settles after each test that uses it."""
    with Cluster(**kafka_session_args) as cluster:
        pytestconfig.stash[SESSION] = cluster
        yield cluster
        del pytestconfig.stash[SESSION]


@pytest.fixture(autouse=True)
def _kafka_session_per_test(request: pytest.FixtureRequest) -> Iterator[None]:
    """Gives the session's cluster the topics of a test's markers, and ends the test's faults."""

    def used() -> Cluster | None:
        return request.config.stash.get(SESSION, None) if "kafka_session" in request.fixturenames else None

    cluster = used()
    earlier = len(cluster.notes) if cluster else 0
    # If the test also has a cluster of its own, the markers describe that one.
    if cluster and ("kafka" not in request.fixturenames or request.getfixturevalue("kafka") is cluster):
        wanted = markers.arguments(request.node)
        topics = wanted.pop("topics", {})
        if wanted:
            advice = "Return that from the fixture kafka_session_args, or use the fixture kafka"
            pytest.fail(f"a marker cannot change {', '.join(wanted)} of kafka_session. {advice}", pytrace=False)
        for name in sorted(topics.keys() - cluster.topics()):
            cluster.create_topic(name, topics[name])
    yield
    if cluster := used():
        _show(cluster.notes[earlier:])
        cluster.settle()


def _show(notes: list[str]) -> None:
    # Pytest shows this if the test has failed.
    for note in notes:
        print(f"kafka: {note}")


@pytest.fixture
def simulate(request: pytest.FixtureRequest) -> Simulation:
    """Runs a scenario beside the test's file under many seeds: `simulate("ledger", seeds=50)`."""
    # Each test has results of its own, so tests can run side by side.
    name = re.sub(r"\W+", "-", request.node.name)[:60].strip("-")
    unique = hashlib.sha256(request.node.nodeid.encode()).hexdigest()[:6]
    out = request.config.rootpath / "target/trial/tests" / f"{name}-{unique}"
    here = Path.cwd()
    return Simulation(
        request.path.parent,
        out.relative_to(here) if out.is_relative_to(here) else out,
        request.config.getoption("trial_seeds"),
        request.config.getoption("trial_base"),
    )
