"""Answers as text: a line for each object, with its path and its fields. Two answers are compared field by field."""

import json
import re
from collections.abc import Iterable
from typing import Any

# An answer: the fields of each object by its path.
Objects = dict[str, dict[str, Any]]
# Titles, each with its calls and their answers.
Steps = list[tuple[str, list[tuple[str, Objects]]]]

NO_ID = "A" * 22
# What names an element of a list, so that its place in the list does not matter.
KEYS = (
    "name",
    "topicName",
    "topic",
    "topicId",
    "groupId",
    "key",
    "partitionIndex",
    "partitionId",
    "partition",
    "apiKey",
    "nodeId",
    "brokerId",
    "replicaId",
    "memberId",
    "transactionalId",
    "resourceName",
    "user",
)
# Other lists without an order, with the fields that name their elements.
NAMED_BY = {
    "activeProducers": "producerId",
    "abortedTransactions": "firstOffset",
    "entity": "entityType",
    "credentialInfos": "mechanism",
}
# Kafka keeps ACLs in hash maps. An ACL, or a resource with ACLs, is named by all of these fields that it has.
ACL = ("resourceType", "patternType", "resourceName", "principal", "host", "operation", "permissionType")
# Lists of plain values that have no order.
SETS = ("partitions", "subscribedTopicNames")


def flatten(answer: dict[str, Any], path: str = "") -> Objects:
    """`{path: {field: value}}` of a JSON answer. Lists of plain values are values."""
    fields: dict[str, Any] = {}
    objects: Objects = {}
    for name, value in answer.items():
        below = f"{path}.{name}" if path else name
        if isinstance(value, dict):
            objects |= flatten(value, below)
        elif isinstance(value, list) and value and isinstance(value[0], dict):
            seen: dict[Any, int] = {}
            for at, element in enumerate(value):
                named = (NAMED_BY[name],) if name in NAMED_BY else KEYS
                key = next((element[key] for key in named if element.get(key) not in (None, "", NO_ID)), None)
                if "entity" in element:
                    parts = sorted(f"{it['entityType']}:{it['entityName']}" for it in element["entity"])
                    key = ",".join(parts) or "empty"
                if "patternType" in element or "permissionType" in element:
                    key = ",".join(str(element[field]) for field in ACL if field in element)
                if key is None:
                    key = "''" if "" in map(element.get, KEYS) else at
                seen[key] = seen.get(key, 0) + 1
                nth = f"#{seen[key]}" if seen[key] > 1 else ""
                objects |= flatten(element, f"{below}.{key}{nth}".replace(" ", "_"))
        else:
            fields[name] = sorted(value) if name in SETS and value else value
    # A line that only repeats the name in the path says nothing.
    if objects and all(name in KEYS for name in fields) and len(fields) == 1:
        fields = {}
    return ({path: fields} if fields else {}) | objects


def in_order(paths: Iterable[str]) -> list[str]:
    """Paths with their numbers in the order of numbers."""
    return sorted(
        paths, key=lambda path: [(int(word), "") if word.isdigit() else (-1, word) for word in re.split(r"(\d+)", path)]
    )


def line(path: str, fields: dict[str, Any]) -> str:
    """One object: its path, and its fields with values in JSON."""
    return " ".join([path or "-", *(f"{name}={json.dumps(value)}" for name, value in fields.items())])


def write(steps: Steps) -> str:
    """The sheet of `[(title, [(call, objects)])]`."""
    text = []
    for title, calls in steps:
        text.append(title)
        for call, objects in calls:
            text.append(f"    {call}")
            text += [f"        {line(path, objects[path])}" for path in in_order(objects)]
        text.append("")
    return "\n".join(text)


def read(text: str) -> Steps:
    """What `write` has written."""
    steps: Steps = []
    for row in text.splitlines():
        if not row:
            continue
        if not row.startswith(" "):
            steps.append((row, []))
        elif not row.startswith("     "):
            steps[-1][1].append((row.strip(), {}))
        else:
            path, _, rest = row.strip().partition(" ")
            fields, decoder = {}, json.JSONDecoder()
            while rest:
                name, _, rest = rest.partition("=")
                fields[name.strip()], end = decoder.raw_decode(rest)
                rest = rest[end:]
            steps[-1][1][-1][1]["" if path == "-" else path] = fields
    return steps


def prefixes(path: str) -> list[str]:
    """`a`, `a.b` and `a.b.c` of `a.b.c`."""
    return [path[:at] for at, mark in enumerate(path) if mark == "."] + [path]


def summary(objects: Objects, path: str) -> str:
    """What an answer has at this path and below."""
    found = [each for each in objects if path in prefixes(each)]
    return "missing" if not found else line(found[0], objects[found[0]]) if len(found) == 1 else f"{len(found)} objects"


def differences(kafka: Objects, trial: Objects) -> list[tuple[str, str, str]]:
    """`(path, Kafka's value, Trial's value)` of all that differs in two answers."""
    if kafka.get("", {}).get("outcome") != trial.get("", {}).get("outcome"):
        one, other = (json.dumps(it.get("", {}).get("outcome", "an answer")) for it in (kafka, trial))
        return [("outcome", one, other)]
    there = [{prefix for path in it for prefix in prefixes(path)} for it in (kafka, trial)]
    found: dict[str, tuple[str, str]] = {}
    for path in in_order(kafka.keys() | trial.keys()):
        # What only one answer has is one difference, however much there is below it.
        alone = next((it for it in prefixes(path) if (it in there[0]) != (it in there[1])), None)
        if path and alone is not None:
            found[alone] = summary(kafka, alone), summary(trial, alone)
            continue
        fields, others = kafka.get(path, {}), trial.get(path, {})
        for name in {**fields, **others}:
            below = f"{path}.{name}" if path else name
            # An empty list on one side, and its elements on the other: they are a difference of their own.
            if fields.get(name) != others.get(name) and not any(below in it for it in there):
                found[below] = shown(fields, name), shown(others, name)
    return [(path, *values) for path, values in found.items()]


def shown(fields: dict[str, Any], name: str) -> str:
    """The value of a field in JSON."""
    return json.dumps(fields[name]) if name in fields else "missing"


def beside(kafka: Objects, trial: Objects) -> list[str]:
    """Both answers in one. Lines that only one of them has begin with its name."""
    lines = []
    for path in in_order(kafka.keys() | trial.keys()):
        one, other = (line(path, it[path]) if path in it else None for it in (kafka, trial))
        if one == other:
            lines.append(f"       {one}")
        else:
            lines += [f"{name}  {text}" for name, text in (("Kafka", one), ("Trial", other)) if text]
    return lines


def matches(pattern: str, text: str) -> bool:
    """Whether a text fits a pattern, in which `*` stands for any characters."""
    return re.fullmatch(".*".join(map(re.escape, pattern.split("*"))), text) is not None
