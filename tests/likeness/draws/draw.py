"""What all drawn calls have in common: a source of chance, the world that the calls are about, and their text."""

import random
import re
from collections.abc import Mapping
from typing import Any

# The topics of each sequence, with their partitions.
TOPICS = {"orders": 2, "bills": 1}
# All names of topics, groups and transactional ids that sequences use. Each sequence has these for itself.
NAMES = (*TOPICS, "fresh", "missing", "shop", "mill", "queue", "nowhere", "pay", "ship", "unused")
# No cluster gives so many producer ids.
UNKNOWN_PRODUCER = 999_999_999
NO_TOPIC = "AAAAAAAAAAAAAAAAAAAAAg"
# Fields that older versions of a request do not have.
SINCE = {
    "InitProducerId": {"producerId": 3, "producerEpoch": 3},
    "TxnOffsetCommit": {"generationId": 3, "memberId": 3, "groupInstanceId": 3},
    "JoinGroup": {"groupInstanceId": 5},
    "SyncGroup": {"groupInstanceId": 3},
    "Heartbeat": {"groupInstanceId": 3},
    "OffsetCommit": {"groupInstanceId": 7},
    "OffsetFetch": {"requireStable": 7},
    "DescribeGroups": {"includeAuthorizedOperations": 3},
    "ListGroups": {"statesFilter": 4, "typesFilter": 5},
    "ListTransactions": {"durationFilter": 1, "transactionalIdPattern": 2},
    "Fetch": {"rackId": 11},
}


class Draw:
    """Draws the calls of one sequence, and remembers what a client would know of them."""

    def __init__(self, seed: str) -> None:
        self.random = random.Random(seed)
        # The level of the feature transaction.version.
        self.transaction_version = self.one(2, 2, 1, 0)
        # Whether classic members and those of KIP-848 meet in a group.
        self.mixes_protocols = False
        self.has_acls = False
        # What each kind of calls remembers.
        self.memory: dict[str, Any] = {}

    def chance(self, percent: int) -> bool:
        return self.random.randrange(100) < percent

    def one(self, *choices: Any) -> Any:
        return self.random.choice(choices)

    def mostly(self, right: Any, *wrong: Any, percent: int = 88) -> Any:
        """The right value, or sometimes one of the wrong ones."""
        return right if self.chance(percent) else self.random.choice(wrong)

    def version(self, oldest: int, newest: int) -> int:
        """Often the newest version."""
        return newest if self.chance(50) else self.random.randint(oldest, newest)

    def partition(self, *topics: str) -> tuple[str, int]:
        """A partition of one of these topics, or of any."""
        topic = self.one(*(topics or TOPICS))
        return topic, self.random.randrange(TOPICS[topic])

    def topic_id(self, topic: str) -> str:
        """The id of a topic. One that has never existed has an id that no topic has."""
        exists = topic in TOPICS or (topic == "fresh" and "fresh" in self.memory)
        return f"$id-of-{topic}" if exists else NO_TOPIC

    def target(self) -> tuple[str, int]:
        """A partition, which sometimes does not exist."""
        found: tuple[str, int] = self.mostly(self.partition(), ("orders", 9), ("missing", 0), ("fresh", 0), percent=92)
        return found


def call(api: str, version: int, fields: Mapping[str, Any], *after: str) -> str:
    """A call as a script has it, with the lines that belong to it."""
    since = SINCE.get(api, {})
    there = {name: value for name, value in fields.items() if version >= since.get(name, 0)}
    return "\n".join([f"    {api}/{version} {text(there)}", *(f"    {line}" for line in after)])


def text(value: Any) -> str:
    """A value as a script has it."""
    if isinstance(value, Mapping):
        return "{" + ", ".join(f"{name}: {text(each)}" for name, each in value.items()) + "}"
    if isinstance(value, list | tuple):
        return "[" + ", ".join(map(text, value)) + "]"
    if value is None:
        return "null"
    if isinstance(value, bool):
        return str(value).lower()
    word = str(value)
    return word if re.fullmatch(r"""[^\s{}\[\],:'"]+""", word) and word != "null" else f"'{word}'"
