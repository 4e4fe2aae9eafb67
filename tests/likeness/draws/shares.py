"""Draws the calls of a share group that reads one partition, and those of operators and brokers about it."""

from typing import Any

from draws.draw import NO_TOPIC, Draw, call

GROUP = "queue"
MEMBERS = ("edith", "emil")
# Only share coordinators know this one.
STATE = "unused"


def produce(draw: Draw) -> list[str]:
    records = [{"records": [{"value": nth} for nth in range(draw.one(1, 3, 6))]}]
    topic = {"name": "bills", "partitionData": [{"index": 0, "records": records}]}
    return [call("Produce", 11, {"acks": -1, "timeoutMs": 5000, "topicData": [topic]})]


def session(draw: Draw, member: str, partition: dict[str, Any]) -> dict[str, Any]:
    """The next request of a member's session, sometimes with a wrong epoch."""
    epochs = draw.memory.setdefault("share epochs", {})
    right = epochs.get(member, 0)
    epoch = draw.mostly(right, right + 5, percent=96)
    epochs[member] = right + (epoch == right)
    topics = [{"topicId": "$id-of-bills", "partitions": [{"partitionIndex": 0} | partition]}]
    return {"groupId": GROUP, "memberId": member, "shareSessionEpoch": epoch, "topics": topics}


def begin(draw: Draw) -> list[str]:
    """The group begins at offset 0, and the leader has loaded it. Before that, what a fetch gets depends on time."""
    if "share epochs" in draw.memory:
        return []
    draw.memory["share epochs"] = {}
    topic = {"topicName": "bills", "partitions": [{"partitionIndex": 0, "startOffset": 0}]}
    key = f"{GROUP}:{NO_TOPIC}:0"
    return [
        call("FindCoordinator", 6, {"keyType": 2, "coordinatorKeys": [key]}, 'until errorCode="NONE"'),
        call("AlterShareGroupOffsets", 0, {"groupId": GROUP, "topics": [topic]}),
        *produce(draw),
        *fetch_as(draw, "edith", 1000),
    ]


def fetch_as(draw: Draw, member: str, wait: int) -> list[str]:
    limits = {"maxWaitMs": wait, "minBytes": 1, "maxRecords": draw.one(1, 2, 5, 100), "batchSize": draw.one(2, 100)}
    request = session(draw, member, {}) | limits | {"shareAcquireMode": draw.one(0, 1)}
    return [call("ShareFetch", 2, request, f"keep {member}-first = firstOffset", f"keep {member}-last = lastOffset")]


def fetch(draw: Draw) -> list[str]:
    """ACLs may refuse the calls of `begin`. Then this fetch has to wait until the leader has read the state."""
    return begin(draw) + fetch_as(draw, draw.one(*MEMBERS), 500 if draw.has_acls else 50)


def acknowledge(draw: Draw) -> list[str]:
    """A member acknowledges what it has got last, or other offsets."""
    calls = begin(draw)
    member = draw.one(*(it for it in MEMBERS if draw.memory["share epochs"].get(it)), "edith")
    if not draw.memory["share epochs"].get(member):
        return calls
    first = draw.one(0, 1, 2, 4)
    offsets = draw.mostly((f"${member}-first", f"${member}-last"), (first, first), (first, first + 2), percent=70)
    kind = draw.mostly(draw.one(1, 2, 2, 2, 3, 4), 0, 5, percent=95)
    batch = {"firstOffset": offsets[0], "lastOffset": offsets[1], "acknowledgeTypes": [kind]}
    request = session(draw, member, {"acknowledgementBatches": [batch]}) | {"isRenewAck": kind == 4}
    return [*calls, call("ShareAcknowledge", 2, request)]


def describe(draw: Draw) -> list[str]:
    group = {"groupId": GROUP, "topics": [{"topicName": "bills", "partitions": [0]}]}
    return [*begin(draw), call("DescribeShareGroupOffsets", draw.one(0, 1), {"groups": [group]})]


def operate(draw: Draw) -> list[str]:
    """Calls about a group that no leader has loaded. It has no topic to read, so its epoch does not depend on time."""
    group = draw.one("nowhere", "nowhere", "mill")
    member = {"groupId": group, "memberId": draw.one(*MEMBERS), "memberEpoch": draw.one(0, 0, -1, 2, 3)}
    start = {"partitionIndex": draw.mostly(0, 9), "startOffset": draw.one(0, 2)}
    topic = draw.mostly("orders", "missing")
    chosen: str = draw.one(
        call("ShareGroupHeartbeat", 1, member | {"subscribedTopicNames": draw.mostly(["unused"], [], None)}),
        call("ShareGroupDescribe", 1, {"groupIds": [group]}),
        call("AlterShareGroupOffsets", 0, {"groupId": group, "topics": [{"topicName": topic, "partitions": [start]}]}),
        call("DeleteShareGroupOffsets", 0, {"groupId": group, "topics": [{"topicName": topic}]}),
    )
    return [*begin(draw), chosen]


def coordinate(draw: Draw) -> list[str]:
    """What brokers ask of a share coordinator."""
    first = draw.one(0, 2, 5)
    batch = {"firstOffset": first, "lastOffset": first + draw.one(0, 3, 6), "deliveryState": draw.one(0, 2, 4)}
    leader, state = {"leaderEpoch": draw.one(-1, 0, 1, 2)}, {"stateEpoch": draw.one(1, 2, 2)}
    start = {"startOffset": draw.one(-1, 0, 3)}
    written = leader | state | start | {"stateBatches": [batch | {"deliveryCount": draw.one(1, 2)}]}
    api, fields = draw.one(
        *[("InitializeShareGroupState", state | start), ("ReadShareGroupState", leader)] * 2,
        *[("WriteShareGroupState", written)] * 4,
        ("DeleteShareGroupState", {}),
        ("ReadShareGroupStateSummary", {}),
    )
    topics = [{"topicId": "$id-of-orders", "partitions": [{"partition": 0} | fields]}]
    return [*begin(draw), call(api, 0, {"groupId": STATE, "topics": topics})]


ACTIONS = {produce: 4, fetch: 10, acknowledge: 10, describe: 2, operate: 4, coordinate: 6}
