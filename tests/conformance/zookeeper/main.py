"""Tries all clients on one ensemble, and prints the table. `run` beside this file calls it."""

import logging
import shutil
import signal
import sys
import tempfile
import traceback
from collections.abc import Iterator
from pathlib import Path

import with_brokers
import with_java
import with_kazoo
from ensemble import SERVERS, Ensemble, free_ports

# After this many seconds a client counts as hung.
PATIENCE = 600


def kazoo(ensemble: Ensemble) -> Iterator[tuple[str, str]]:
    for feature, tries in with_kazoo.FEATURES.items():
        tries(ensemble)
        yield feature, "ok"


def show(client: str, outcomes: Iterator[tuple[str, str]]) -> bool:
    """Prints the lines of a client. Returns whether all are good."""
    seen: set[str] = set()
    signal.alarm(PATIENCE)
    try:
        for feature, outcome in outcomes:
            print(f"| {client} | {feature} | {outcome} |", flush=True)
            seen.add(outcome)
    except Exception as error:
        traceback.print_exc()
        print(f"| {client} | the next feature | {error!r} |", flush=True)
        return False
    if not seen:
        print(f"| {client} | | nothing was tried |", flush=True)
    return seen == {"ok"}


def give_up(number: int, frame: object) -> None:
    raise TimeoutError(f"no end within {PATIENCE} s")


def main(program: str, jars: str, rounds: str) -> int:
    # kazoo warns of every server that is killed.
    logging.getLogger("kazoo").setLevel(logging.ERROR)
    signal.signal(signal.SIGALRM, give_up)
    home = Path(tempfile.mkdtemp(prefix="trial-zookeeper-"))
    ensemble, java = Ensemble(program, home, free_ports(25)), with_java.Java(jars, home)
    try:
        for nth in SERVERS:
            ensemble.start(nth)
        print("| client | feature | |\n|---|---|---|")
        good = [
            show("kazoo", kazoo(ensemble)),
            show("Java client 3.8", with_java.features(ensemble, java, "Keeper")),
            show("Curator 5.7", with_java.features(ensemble, java, "Recipes")),
            show("Kafka 3.9", with_java.kafka(ensemble, java, int(rounds))),
            show("Trial's brokers", with_brokers.operated(program, java, ensemble.port + 15)),
        ]
    finally:
        for program_of_java in java.started:
            program_of_java.kill()
            program_of_java.wait()
        for nth in list(ensemble.processes):
            ensemble.kill(nth)
    if not all(good):
        print(f"the logs are in {home}", file=sys.stderr)
        return 1
    shutil.rmtree(home)
    return 0


sys.exit(main(*sys.argv[1:]))
