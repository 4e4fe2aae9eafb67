"""Draws ACLs, the users that make the calls of a sequence, and calls whose answers depend on several rights."""

from collections.abc import Callable

import script
from draws.draw import TOPICS, Draw, call
from draws.offsets import GROUPS, topic
from draws.transactions import IDS

# Each type of resource with its names, and with the operations that requests need on it.
RESOURCES = {
    "topic": (
        (*TOPICS, "fresh", "missing"),
        ("Read", "Write", "Describe", "Create", "Delete", "Alter", "DescribeConfigs", "AlterConfigs"),
    ),
    "group": ((*GROUPS, "nowhere"), ("Read", "Describe", "Delete", "DescribeConfigs")),
    "transactional-id": ((*IDS, "unused"), ("Write", "Describe")),
    "cluster": ((), ("Create", "Describe", "Alter", "ClusterAction", "IdempotentWrite", "DescribeConfigs")),
}


def rule(draw: Draw) -> list[str]:
    """One more ACL, or two."""
    kind = draw.one("topic", "topic", *RESOURCES)
    names, operations = RESOURCES[kind]
    resource = kind
    if names:
        name = draw.one(*names)
        resource += ":" + draw.one(name, name, name, f"{name[: draw.one(1, 3)]}*", "*")
    user = draw.mostly("anna", "bob", "*", percent=70)
    host = draw.mostly("", " from 127.0.0.1", " from 127.0.0.2")
    chosen = {draw.mostly(draw.one(*operations), "All", percent=80) for _ in range(draw.one(1, 2))}
    return [f"    {draw.mostly('allow', 'deny', percent=65)} {user}{host} {','.join(sorted(chosen))} on {resource}"]


def first(draw: Draw) -> list[list[str]]:
    """The ACLs that a sequence begins with. Wide ones let calls get as far as the second right that they need."""
    wide = [
        [f"    allow anna {draw.mostly('All', *operations[:3], percent=65)} on {kind}{':*' if names else ''}"]
        for kind, (names, operations) in RESOURCES.items()
        if draw.chance(60 if names else 25)
    ]
    return wide + [rule(draw) for _ in range(draw.random.randint(1, 8))]


def by_users(draw: Draw, action: list[str]) -> list[str]:
    """The calls of an action, each with its user."""
    user = draw.mostly("anna", "admin", "admin", "bob", percent=70)
    calls = []
    for text in action:
        if text.split()[0] in script.PERMISSIONS:
            calls.append(text)
            continue
        # Only a user that may see a transaction can wait for its markers.
        caller = "admin" if "while Prepare" in text else draw.mostly(user, "anna", "admin", percent=92)
        # A refusal does not pass.
        text = text.replace('until errorCode="NONE"', "while COORDINATOR_LOAD_IN_PROGRESS")
        calls.append(f"    @{caller}> {text.lstrip()}")
    return calls


def acl_filter(draw: Draw) -> dict[str, object]:
    kind = draw.one("topic", "topic", "group", "transactional-id")
    return {
        "resourceTypeFilter": draw.one(1, script.RESOURCES[kind]),
        "resourceNameFilter": draw.one(None, "*", *RESOURCES[kind][0]),
        "patternTypeFilter": draw.one(1, 2, 2, 3, 4),
        "principalFilter": draw.one(None, None, "User:anna", "User:*"),
        "hostFilter": draw.mostly(None, "*", "127.0.0.1"),
        "operation": draw.mostly(1, 2, 3, 4, 8, percent=70),
        "permissionType": draw.one(1, 1, 2, 3),
    }


def revoke(draw: Draw) -> list[str]:
    return [call("DeleteAcls", draw.version(1, 3), {"filters": [acl_filter(draw) for _ in range(draw.one(1, 1, 2))]})]


def describe(draw: Draw) -> list[str]:
    return [call("DescribeAcls", draw.version(1, 3), acl_filter(draw))]


def operations(draw: Draw) -> list[str]:
    """Asks what the user may do."""
    names = [{"name": name} for name in (*TOPICS, "missing")]
    metadata = {"topics": names, "allowAutoTopicCreation": False, "includeTopicAuthorizedOperations": True}
    return [
        draw.one(
            call("Metadata", draw.version(8, 13), metadata),
            call("DescribeTopicPartitions", 0, {"topics": names}),
            call("DescribeCluster", draw.version(0, 2), {"includeClusterAuthorizedOperations": True}),
            call("DescribeGroups", draw.version(3, 6), {"groups": GROUPS, "includeAuthorizedOperations": True}),
            call("ConsumerGroupDescribe", draw.one(0, 1), {"groupIds": GROUPS, "includeAuthorizedOperations": True}),
            call("FindCoordinator", draw.version(4, 6), {"keyType": 0, "coordinatorKeys": GROUPS}),
            call("FindCoordinator", draw.version(4, 6), {"keyType": 1, "coordinatorKeys": IDS}),
        )
    ]


def several_topics(draw: Draw) -> list[str]:
    """A request that may be refused for some of its topics."""
    names = draw.random.sample([*TOPICS, "missing"], draw.one(2, 3))
    produce, commit, fetch = draw.version(3, 13), draw.version(2, 10), draw.version(8, 10)
    batches = {"partitionData": [{"index": 0, "records": [{"records": [{"value": 1}]}]}]}
    offsets = {"partitions": [{"partitionIndex": 0, "committedOffset": draw.random.randrange(10)}]}
    group = {"groupId": draw.one(*GROUPS)}
    written = [topic(draw, produce, 13, name) | batches for name in names]
    committed = [topic(draw, commit, 10, name) | offsets for name in names]
    fetched = [topic(draw, fetch, 10, name) | {"partitionIndexes": [0]} for name in names]
    deleted = [{"name": name, "partitions": [{"partitionIndex": 0}]} for name in names]
    return [
        draw.one(
            call("Produce", produce, {"acks": -1, "timeoutMs": 5000, "topicData": written}),
            call("OffsetCommit", commit, group | {"topics": committed}),
            call("OffsetFetch", fetch, {"groups": [group | {"topics": fetched}]}),
            call("OffsetDelete", 0, group | {"topics": deleted}),
        )
    ]


def actions(others: int) -> dict[Callable[[Draw], list[str]], int]:
    """These actions with their weights: about half as much as the weight of all others."""
    weights = {rule: 3, revoke: 1, describe: 1, operations: 2, several_topics: 3}
    return {action: max(1, weight * others // 20) for action, weight in weights.items()}
