"""What the Python clients' programs share: trying one feature after another."""

import asyncio
import os
import pathlib
import subprocess
import time
import traceback
import sys
from concurrent.futures import ThreadPoolExecutor

import secured

BOOTSTRAP = os.environ["BOOTSTRAP"]
CREATES = os.environ["CREATES"]
# How librdkafka connects to the cluster, and the keywords for security of kafka-python and aiokafka.
CLUSTER = {**secured.librdkafka(), "bootstrap.servers": BOOTSTRAP}
SECURITY = secured.pure_python()
# An hour ago, in milliseconds. Retention would delete much older records.
PAST = int((time.time() - 3600) * 1000)


def topic(client):
    """A name that nobody else has taken."""
    return f"{client}-{os.getpid()}-{int(time.time() * 1000)}"


def tries(feature, what):
    """Tries a feature, and prints what came of it."""
    began = time.monotonic()
    try:
        what()
        print(f"{feature}|ok\n", end="", flush=True)
        print(f"{time.monotonic() - began:6.1f} s {feature}\n", end="", file=sys.stderr, flush=True)
        return True
    except (Exception, asyncio.CancelledError) as error:
        traceback.print_exc(file=sys.stderr)
        print(f"{feature}|{type(error).__name__}: {str(error)[:200]}".replace("\n", " ") + "\n", end="", flush=True)
        return False


def together(features):
    """Tries features at the same time: most of it is waiting."""
    with ThreadPoolExecutor(len(features)) as pool:
        list(pool.map(tries, features.keys(), features.values()))


def expect(what, wanted):
    """Fails unless both are the same."""
    if what != wanted:
        raise AssertionError(f"{what!r} instead of {wanted!r}"[:300])


class Commits:
    """What was acknowledged of a group's commits, which must never go back."""

    def __init__(self):
        self.acknowledged = {}

    def took(self, offsets):
        """A commit of these offsets by partition was acknowledged."""
        self.acknowledged |= offsets

    def found(self, offsets):
        """These are committed, by partition: fails if one is older than what was acknowledged."""
        back = {key: (offsets.get(key), was) for key, was in self.acknowledged.items() if (offsets.get(key) or 0) < was}
        expect(back, {})


def node(verb, broker):
    """Begins to do something to a broker: what the script `node` can."""
    return subprocess.Popen([pathlib.Path(__file__).with_name("node"), verb, f"broker-{broker}"])


def kill(broker):
    """Kills a broker with kill -9, and starts it again when its session has ended; does not wait for that."""
    return node("kill", broker)
