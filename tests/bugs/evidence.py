"""What a run shows, and the tests of it that signatures are made of."""

import re
from collections.abc import Callable
from dataclasses import dataclass


@dataclass(frozen=True)
class Event:
    seconds: float
    node: str
    kind: str
    text: str


@dataclass(frozen=True)
class Run:
    verdict: str
    violations: list[str]
    """Each as `check: headline`."""
    findings: list[str]
    """Trial's findings about clients, each as JSON."""
    events: list[Event]
    stacks: str

    def matching(self, kind: str, pattern: str) -> list[Event]:
        return [it for it in self.events if it.kind == kind and re.search(pattern, it.text)]

    def lacks_requests(self) -> bool:
        """Trial 0.1.0 does not trace them. It has no findings or stacks either."""
        return not self.matching("program.request", "")


Evidence = Callable[[Run], bool]


def printed(pattern: str, times: int = 1) -> Evidence:
    """The output of one instance has the pattern so often. It may span lines."""

    def test(run: Run) -> bool:
        lines = run.matching("program.print", "")
        outputs = ("\n".join(it.text for it in lines if it.node == node) for node in {it.node for it in lines})
        return any(len(re.findall(pattern, output)) >= times for output in outputs)

    return test


def happened(kind: str, pattern: str = "", times: int = 1) -> Evidence:
    return lambda run: len(run.matching(kind, pattern)) >= times


def responded(pattern: str, times: int = 1) -> Evidence:
    return lambda run: run.lacks_requests() or len(run.matching("program.response", pattern)) >= times


def noticed(requirement: str, pattern: str) -> Evidence:
    return lambda run: run.lacks_requests() or any(requirement in it and re.search(pattern, it) for it in run.findings)


def blocked_in(pattern: str) -> Evidence:
    """Trial's stacks have the pattern, or those that a Go program prints when its shutdown times out."""
    return lambda run: bool(re.search(pattern, run.stacks)) or printed(pattern)(run)


def stuck_in(pattern: str) -> Evidence:
    return lambda run: run.lacks_requests() or bool(re.search(pattern, run.stacks))


def either(*tests: Evidence) -> Evidence:
    return lambda run: any(test(run) for test in tests)


def never(evidence: Evidence) -> Evidence:
    return lambda run: not evidence(run)


def member_never_fetches(run: Run) -> bool:
    """An instance has fetched, and after a later rebalance sends only heartbeats: no request for records or offsets."""
    reads = {it.node: it.seconds for it in run.matching("program.request", r"\b(FETCH|LIST_OFFSETS) ")}
    syncs = run.matching("program.response", "SYNC_GROUP ")
    beats = {it.node: it.seconds for it in run.matching("program.request", "HEARTBEAT ")}
    return run.lacks_requests() or any(
        it.node in reads and reads[it.node] <= it.seconds < beats.get(it.node, 0) - 30 for it in syncs
    )


def validates_after_abort(run: Run) -> bool:
    """An instance aborts a transaction, and ends an offset validation within the next minute."""
    validations = run.matching("program.response", "OFFSET_FOR_LEADER_EPOCH ")
    return run.lacks_requests() or any(
        it.node == abort.node and 0 <= it.seconds - abort.seconds < 60
        for abort in run.matching("program.print", "aborted:")
        for it in validations
    )


def member_only_fetches(run: Run) -> bool:
    """An instance fetches for longer than a session of 10 s, and neither calls nor looks for its coordinator."""
    since: dict[str, float] = {}
    for it in run.matching("program.request", r"\b(FETCH|HEARTBEAT|OFFSET_COMMIT|FIND_COORDINATOR|\w+_GROUP) "):
        if "FETCH " not in it.text:
            since.pop(it.node, None)
        elif it.seconds - since.setdefault(it.node, it.seconds) > 10:
            return True
    return run.lacks_requests()


def aborts_without_request(run: Run) -> bool:
    """An instance reports an abort, but has sent no EndTxn since its last Produce."""
    last: dict[str, str] = {}
    for it in run.events:
        if it.kind == "program.request" and (api := re.search(r"\b(PRODUCE|END_TXN) ", it.text)):
            last[it.node] = api[1]
        elif it.kind == "program.print" and "aborted:" in it.text and last.get(it.node) == "PRODUCE":
            return True
    return run.lacks_requests()


def member_never_beats(run: Run) -> bool:
    """An instance sends other requests for 30 s after its last rebalance, but no heartbeat."""
    syncs = {it.node: it.seconds for it in run.matching("program.response", "SYNC_GROUP (?!.*error=)")}
    calls = {it.node: it.seconds for it in run.matching("program.request", r"\b(HEARTBEAT|JOIN_GROUP) ")}
    requests = {it.node: it.seconds for it in run.matching("program.request", "")}
    return run.lacks_requests() or any(calls[node] < at < requests[node] - 30 for node, at in syncs.items())


def session_never_changes(run: Run) -> bool:
    """Many incremental fetches name no partition."""
    return len(run.matching("program.request", r"\bFETCH [^;]*$")) >= 50


def reuses_acknowledged_sequence(run: Run) -> bool:
    """A producer with one request in flight for each broker sends a sequence again after a response without errors."""
    pending: dict[tuple[str, str], set[tuple[str, ...]]] = {}
    acknowledged: set[tuple[str, ...]] = set()
    for it in run.events:
        if sent := re.match(r"#\d+ PRODUCE to (\S+) producer_id=(\d+)", it.text):
            batches = {(sent[2], *batch) for batch in re.findall(r"; (\S+) records=\d+ sequence=(\d+)", it.text)}
            if batches & acknowledged:
                return True
            pending[it.node, sent[1]] = batches
        elif received := re.match(r"#\d+ PRODUCE from ([\w-]+)(?!.*error=).* offset=", it.text):
            acknowledged |= pending.pop((it.node, received[1]), set())
    return run.lacks_requests()


def kept_partition_is_not_fetched(run: Run) -> bool:
    """An instance keeps a partition in its last rebalance, and sends requests for 30 s, but no Fetch of it."""
    revoked: dict[str, set[str]] = {}
    unfetched: dict[str, tuple[float, set[str]]] = {}
    for it in run.events:
        if told := re.search(r"root:(revoked|assigned): (.*)", it.text):
            partitions = set(re.findall(r"\d+", told[2]))
            if told[1] == "revoked":
                revoked[it.node] = partitions
            else:
                unfetched[it.node] = it.seconds, partitions & revoked.pop(it.node, set())
        elif it.kind == "program.request" and " FETCH " in it.text and it.node in unfetched:
            unfetched[it.node][1].difference_update(re.findall(r"orders-(\d+)", it.text))
    # After this error, kafka-python 3.0.9 never fetches from that broker again.
    for it in run.matching("program.print", "UnknownBrokerIdError"):
        unfetched.pop(it.node, None)
    requests = {it.node: it.seconds for it in run.matching("program.request", "")}
    return run.lacks_requests() or any(kept and at < requests[node] - 30 for node, (at, kept) in unfetched.items())


def sends_behind_rejected_batch(run: Run) -> bool:
    """A batch is rejected while a later one of its partition is in flight: no request lies between the responses."""
    rejected: set[tuple[str, str]] = set()
    for it in run.events:
        if re.match(r"#\d+ PRODUCE ", it.text):
            for partition, error in re.findall(r"; (\S+) (error=)?", it.text):
                if it.kind == "program.response" and (it.node, partition) in rejected:
                    return True
                (rejected.add if error else rejected.discard)((it.node, partition))
    return run.lacks_requests()
