"""Draws sequences of calls from a seed. Each file draws the calls of one kind, and has one row here."""

from draws import acls, admin, classic, ending, idempotence, logs, modern, offsets, shares, transactions
from draws.draw import NAMES, TOPICS, Draw, call

__all__ = ["NAMES", "TOPICS", "Action", "sequence"]

# Each kind of calls, and how often a sequence has it.
KINDS = {transactions: 60, idempotence: 30, classic: 40, modern: 30, offsets: 40, logs: 50, admin: 20, shares: 25}
# Actions of a sequence, at the most.
LENGTH = 25


# A few calls that belong together. Each has the text that it would have in a script.
Action = list[str]


def sequence(seed: str, with_acls: bool) -> list[Action]:
    """The actions of a sequence. With ACLs, users make most of its calls, and the super user looks at the end."""
    draw = Draw(seed)
    draw.has_acls = with_acls
    level = draw.transaction_version
    first = (
        [
            call(
                "UpdateFeatures",
                2,
                {"featureUpdates": [{"feature": "transaction.version", "maxVersionLevel": level, "upgradeType": 3}]},
            )
        ]
        if level != 2
        else []
    )
    first.append(call("CreateTopics", 4, {"topics": [admin.topic(name) for name in TOPICS]}))
    first.append(call("FindCoordinator", 6, {"keyType": 1, "coordinatorKeys": ["pay"]}, 'until errorCode="NONE"'))
    kinds = [kind for kind, percent in KINDS.items() if draw.chance(percent)] or [transactions]
    draw.mixes_protocols = {classic, modern} <= set(kinds)
    actions = {action: weight for kind in kinds for action, weight in kind.ACTIONS.items()}
    actions |= acls.actions(sum(actions.values())) if with_acls else {}
    chosen = draw.random.choices(list(actions), list(actions.values()), k=draw.random.randint(5, LENGTH))
    middle = [action(draw) for action in chosen]
    if with_acls:
        return [first, *acls.first(draw), *(acls.by_users(draw, it) for it in middle + ending.look()), *ending.look()]
    return [first, *middle, *ending.look()]
