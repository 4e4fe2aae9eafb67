"""Reads the scripts of calls in calls/. README.md beside this file describes their form."""

import copy
import pathlib
import re
from collections.abc import Iterable
from typing import Any, NoReturn

WORDS = re.compile(r"""\s*(?:([{}\[\],:])|'([^']*)'|"([^"]*)"|([^\s{}\[\],:'"]+))""")
# Kafka's numbers for the parts of an ACL.
RESOURCES = {"topic": 2, "group": 3, "cluster": 4, "transactional-id": 5}
OPERATIONS = {
    "All": 2,
    "Read": 3,
    "Write": 4,
    "Create": 5,
    "Delete": 6,
    "Alter": 7,
    "Describe": 8,
    "ClusterAction": 9,
    "DescribeConfigs": 10,
    "AlterConfigs": 11,
    "IdempotentWrite": 12,
}
PERMISSIONS = {"deny": 2, "allow": 3}
LITERAL, PREFIXED = 3, 4
# A filter that matches all ACLs.
EVERY_ACL = (
    "{resourceTypeFilter: 1, resourceNameFilter: null, patternTypeFilter: 1, principalFilter: null, hostFilter: null, "
    "operation: 1, permissionType: 1}"
)


class Mistake(Exception):
    """A line of a script that cannot be understood."""


class Call:
    """One request, or the reading of an answer that is still due."""

    def __init__(
        self, where: str, connection: str, api: str | None, version: str | None, request: Any, waits: bool
    ) -> None:
        self.where, self.connection, self.api, self.version = where, connection, api, version
        self.request, self.waits = request, waits
        # Names for fields of the answer, what it must contain before the script goes on, and what it must not.
        self.kept: dict[str, str] = {}
        self.until: str | None = None
        self.unless: list[str] = []
        # Whether its connection ends afterwards, and the seconds to wait then.
        self.closes, self.pause = False, 0.0

    def __str__(self) -> str:
        name = f"{self.api}/{self.version}" if self.api else "answer"
        return name if self.connection == "main" else f"{self.connection}> {name}"


# Titles, each with its calls.
Steps = list[tuple[str, list[Call]]]


def value(text: str, where: str) -> Any:
    """What stands between braces: like JSON, but words need no quotes. Numbers stay text."""
    words = [
        (it.group(1), next((word for word in it.groups()[1:] if word is not None), None), it.group(4) is not None)
        for it in WORDS.finditer(text)
    ]
    at = 0

    def fail(expected: str) -> NoReturn:
        found = words[at][0] or words[at][1] if at < len(words) else "the end"
        raise Mistake(f"{where}: {expected} is expected instead of {found!r}")

    def take(expected: str | None = None) -> tuple[str, str | None, bool]:
        nonlocal at
        if at == len(words) or (expected and words[at][0] != expected):
            fail(expected or "a value")
        at += 1
        return words[at - 1]

    def comes(mark: str) -> bool:
        return at < len(words) and words[at][0] == mark

    def one() -> Any:
        mark, word, bare = take()
        if mark == "{":
            fields = {}
            while not comes("}"):
                name = take()[1]
                take(":")
                fields[name] = one()
                if not comes("}"):
                    take(",")
            take("}")
            return fields
        if mark == "[":
            items = []
            while not comes("]"):
                items.append(one())
                if not comes("]"):
                    take(",")
            take("]")
            return items
        if mark:
            fail("a value")
        return None if bare and word == "null" else word

    result = one()
    if at < len(words):
        fail("nothing more")
    return result


def written_out(line: str, where: str) -> str:
    """The call that `allow ..`, `deny ..` or `revoke all` stands for. Any other line stays as it is."""
    if line == "revoke all":
        return f"@admin> DeleteAcls/3 {{filters: [{EVERY_ACL}]}}"
    rule = re.fullmatch(r"(allow|deny) (\S+)(?: from (\S+))? (\S+) on (.+)", line)
    if not rule:
        return line
    permission, user, host, operations, resources = rule.groups()
    acls = []
    for resource in resources.split():
        kind, _, name = resource.partition(":")
        pattern, name = (PREFIXED, name[:-1]) if re.fullmatch(r".+\*", name) else (LITERAL, name or "kafka-cluster")
        for operation in operations.split(","):
            for word, known in ((kind, RESOURCES), (operation, OPERATIONS)):
                if word not in known:
                    raise Mistake(f"{where}: one of {', '.join(known)} is expected instead of {word!r}")
            acls.append(
                f"{{resourceType: {RESOURCES[kind]}, resourceName: '{name}', resourcePatternType: {pattern}, "
                f"principal: 'User:{user}', host: '{host or '*'}', operation: {OPERATIONS[operation]}, "
                f"permissionType: {PERMISSIONS[permission]}}}"
            )
    return f"@admin> CreateAcls/3 {{creations: [{', '.join(acls)}]}}"


def repeated(steps: Steps, title: str, connection: str, where: str) -> list[Call]:
    """The calls of an earlier step, over this connection. Of a range of versions only the newest one is repeated."""
    earlier = dict(steps[:-1]).get(title)
    if earlier is None:
        raise Mistake(f"{where}: there is no step {title!r} before this one")
    # The calls of a range are from one line.
    calls = [copy.copy(call) for call in {call.where: call for call in earlier}.values()]
    for call in calls:
        call.connection = connection
    return calls


def read(path: pathlib.Path) -> Steps:
    """The steps of a script."""
    return parse(path.read_text().splitlines(), path.name)


def parse(text: Iterable[str], name: str) -> Steps:
    """The steps of a script of this name."""
    steps: Steps = []
    titles = set()
    lines = list(text)
    at = 0
    while at < len(lines):
        line, where = lines[at], f"{name}:{at + 1}"
        at += 1
        if not line.strip() or line.lstrip().startswith("#"):
            continue
        if not line[0].isspace():
            if line in titles:
                raise Mistake(f"{where}: there is a step {line!r} already")
            titles.add(line)
            steps.append((line, []))
            continue
        if not steps:
            raise Mistake(f"{where}: a title is expected before the first call")
        # A call goes on until its brackets are closed.
        while line.count("{") + line.count("[") > line.count("}") + line.count("]") and at < len(lines):
            line += " " + lines[at].strip()
            at += 1
        calls, line = steps[-1][1], written_out(line.strip(), where)
        if keep := re.fullmatch(r"keep ([\w-]+) = (\w+)", line):
            calls[-1].kept[keep[1]] = keep[2]
        elif pause := re.fullmatch(r"pause ([\d.]+)", line):
            calls[-1].pause = float(pause[1])
        elif line == "close":
            calls[-1].closes = True
        elif until := re.fullmatch(r"until (.+)", line):
            calls[-1].until = until[1]
        elif unless := re.fullmatch(r"while (.+)", line):
            calls[-1].unless.append(unless[1])
        elif same := re.fullmatch(r"(?:([\w@]+)> )?repeat (.+)", line):
            calls += repeated(steps, same[2], same[1] or "main", where)
        elif call := re.fullmatch(r"(?:([\w@]+)> ?)?(?:(\w+)/(\d+)(?:-(\d+))? (\{.*\})( &)?)?", line):
            connection, api, oldest, newest, request, later = call.groups()
            versions = [str(it) for it in range(int(oldest), int(newest) + 1)] if newest else [oldest]
            fields = request and value(request, where)
            calls += [Call(where, connection or "main", api, version, fields, not later) for version in versions]
        else:
            others = "`keep NAME = FIELD`, `until TEXT` or `while TEXT`"
            raise Mistake(f"{where}: a call such as `Metadata/13 {{topics: null}}` is expected, {others}")
    return steps
