"""Makes the same calls to Apache Kafka and to Trial, side by side, until an answer differs."""

import dataclasses
import re
import time
from collections.abc import Callable
from typing import Any

import asking
import clusters
import draws
import script
import sheet

# Both clusters serve all sequences, one after the other, so the names of each sequence get a number.
NUMBERED = "-run"
# A member's call has no answer until the other members have called, too. If neither side answers within this time, the
# call waits, and later calls go over other connections.
WAITING, SECONDS = ("JoinGroup", "SyncGroup"), 0.15
# After these, members that wait may have their answer.
RELEASING = (*WAITING, "LeaveGroup", "DeleteGroups", "ConsumerGroupHeartbeat", "TxnOffsetCommit", "OffsetCommit")


class Side(asking.Conversation):
    """What one of the two clusters was asked in a sequence, with names that only this sequence has."""

    def __init__(self, cluster: clusters.Cluster, number: int) -> None:
        super().__init__(cluster, patience=5)
        # Always as long, because some answers tell how long a name is.
        self.end = f"{NUMBERED}{number:05}"
        self.prefix = f"{number} "

    def told(self, request: Any) -> Any:
        told = super().told(request)
        if isinstance(told, dict):
            return {name + self.end if name in draws.NAMES else name: value for name, value in told.items()}
        return told + self.end if request in draws.NAMES else told

    def objects(self, call: script.Call, said: dict[str, Any]) -> sheet.Objects:
        return super().objects(call, {name: self.own(value) for name, value in said.items()})

    def own(self, value: Any) -> Any:
        """An answer without what belongs to other sequences."""
        if isinstance(value, dict):
            return {name: self.own(each) for name, each in value.items()}
        if isinstance(value, list):
            return [self.own(each) for each in value if not isinstance(each, dict) or not self.is_foreign(each)]
        return re.sub(rf"{self.end}\b", "", value) if isinstance(value, str) else value

    def is_foreign(self, element: dict[str, Any]) -> bool:
        names = (str(element.get(key, "")) for key in sheet.KEYS)
        return any(NUMBERED in name and not name.endswith(self.end) for name in names)

    def send(self, call: script.Call, waits: bool, seconds: float) -> dict[str, Any]:
        asked = {"api": call.api, "version": call.version, "request": self.told(call.request)} if call.api else {}
        said = self.cluster.ask(connection=self.prefix + call.connection, wait=waits, seconds=seconds, **asked)
        # A value that no answer has told yet may not fit into the request. Everything else is a mistake of the draw.
        if re.search(r"has no|UnsupportedVersion", said.get("mistake", "")):
            raise SystemExit(f"{said['mistake']}: {asked}")
        return said

    def learn_topics(self) -> None:
        topics = [{"name": name + self.end} for name in (*draws.TOPICS, "fresh")]
        self.learn(self.own(self.change("Metadata", "12", {"topics": topics, "allowAutoTopicCreation": "false"})))

    def finish(self) -> None:
        """Removes what the next sequences would have to carry along."""
        self.cluster.close(self.prefix)
        if self.cluster.secure:
            self.change("DeleteAcls", "3", {"filters": [script.value(script.EVERY_ACL, "")]})
        self.change("DeleteTopics", "5", {"topicNames": [name + self.end for name in draws.NAMES], "timeoutMs": "5000"})
        self.change(
            "UpdateFeatures",
            "2",
            {"featureUpdates": [{"feature": "transaction.version", "maxVersionLevel": "2", "upgradeType": "1"}]},
        )


@dataclasses.dataclass
class Difference:
    """A call that the two answer differently."""

    call: str
    # The first field that differs, its place as in differences.txt, and its values.
    path: str
    place: str
    kafka: str
    trial: str
    answers: tuple[sheet.Objects, sheet.Objects]
    # The calls up to this one, as a script has them.
    lines: list[str]
    # Which action had this call.
    action: int = 0

    def kind(self) -> str:
        """The same for the same difference in another sequence."""
        kafka, trial = (re.sub(r"\d+", "0", value) for value in (self.kafka, self.trial))
        return f"{self.call.partition('/')[0]}: {re.sub(r'[0-9]+', '0', self.path)}: Kafka {kafka}, Trial {trial}"


class Play:
    """One sequence, call by call, on both sides."""

    def __init__(self, sides: tuple[Side, Side], is_known: Callable[[str, str], bool]) -> None:
        self.sides, self.is_known = sides, is_known
        self.calls = 0
        self.lines: list[str] = []
        # Calls that wait for other members, by their connection.
        self.due: dict[str, tuple[script.Call, str]] = {}

    def play(self, actions: list[draws.Action]) -> Difference | None:
        """The first difference that is not known."""
        for at, action in enumerate(actions):
            for text in action:
                [(_, [call])] = script.parse(["drawn", *text.splitlines()], "drawn")
                if found := self.make(call, text):
                    return dataclasses.replace(found, action=at)
        if found := self.release(1):
            return dataclasses.replace(found, action=len(actions) - 1)
        return None

    def make(self, call: script.Call, text: str) -> Difference | None:
        self.calls += 1
        # A call may need a value from an answer that is still due.
        needed = set(re.findall(r"\$([\w-]+)", text))
        if any(needed & set(due.kept) for due, _ in self.due.values()) and (found := self.release(SECONDS)):
            return found
        if call.api not in WAITING:
            self.lines.append(text)
            if found := self.compare(call, *(side.say(call) for side in self.sides)):
                return found
        else:
            user = call.connection if "@" in call.connection else ""
            call.connection = f"member{self.calls}{user}"
            request = text.splitlines()[0].strip().removeprefix(f"{user}> ")
            self.lines.append(f"    {call.connection}> {request} &\n    pause 0.2")
            self.due[call.connection] = call, text
            for side in self.sides:
                side.send(call, False, 0)
        return self.release(SECONDS) if self.due and call.api in RELEASING else None

    def release(self, seconds: float) -> Difference | None:
        """Reads the answers of calls that waited, as far as they have come."""
        end = time.monotonic() + seconds
        while self.due:
            came = False
            for connection, (call, text) in list(self.due.items()):
                reading = script.Call(call.where, connection, None, None, None, True)
                said = [side.send(reading, True, 0.005) for side in self.sides]
                if all(it.get("outcome") == "no answer" for it in said):
                    continue
                # If one side has answered, the other one gets time to.
                said = [
                    side.send(reading, True, 5) if it.get("outcome") == "no answer" else it
                    for side, it in zip(self.sides, said, strict=True)
                ]
                came = True
                del self.due[connection]
                if self.lines[-1].startswith(f"    {connection}> "):
                    # It did not have to wait.
                    self.lines[-1] = text
                else:
                    self.lines.append("\n".join([f"    {connection}>", *text.splitlines()[1:]]))
                if found := self.compare(
                    call, *(side.objects(call, it) for side, it in zip(self.sides, said, strict=True))
                ):
                    return found
            if not came and time.monotonic() > end:
                break
        return None

    def compare(self, call: script.Call, kafka: sheet.Objects, trial: sheet.Objects) -> Difference | None:
        name = f"{call.api}/{call.version}"
        for path, was, now in sheet.differences(kafka, trial):
            place = f"drawn / {name} / {path}"
            if not self.is_known(place, now):
                return Difference(name, path, place, was, now, (kafka, trial), list(self.lines))
        return None


class Pair:
    """Apache Kafka and Trial, which get the same sequences."""

    def __init__(self, kafka: clusters.Cluster, trial: clusters.Cluster, is_known: Callable[[str, str], bool]) -> None:
        self.clusters, self.is_known = (kafka, trial), is_known
        self.plays = self.calls = 0
        for cluster in self.clusters:
            conversation = asking.Conversation(cluster)
            conversation.begin()
            # These names belong to all partitions of the coordinators' topics. Now none of them has to load first.
            for name in map(str, range(10)):
                for api, version, request in (
                    ("FindCoordinator", "6", {"keyType": "1", "coordinatorKeys": [name]}),
                    ("InitProducerId", "5", {"transactionalId": name, "transactionTimeoutMs": "60000"}),
                    ("OffsetFetch", "7", {"groupId": name, "topics": None}),
                ):
                    while asking.find(conversation.change(api, version, request), "errorCode") != "NONE":
                        time.sleep(0.1)

    def play(self, actions: list[draws.Action]) -> Difference | None:
        """Plays a sequence from its beginning, with names that no sequence had before."""
        self.plays += 1
        kafka, trial = (Side(cluster, self.plays) for cluster in self.clusters)
        play = Play((kafka, trial), self.is_known)
        try:
            return play.play(actions)
        finally:
            self.calls += play.calls
            for side in (kafka, trial):
                side.finish()

    def shrink(self, actions: list[draws.Action], found: Difference) -> Difference | None:
        """The same difference after as few calls as possible. None if it does not come again."""
        kind, actions = found.kind(), actions[: found.action + 1]
        again = next((it for _ in range(3) if (it := self.play(actions)) and it.kind() == kind), None)
        if again is None:
            return None
        # First actions are left out, then single calls.
        actions, found = self.without(actions[: again.action + 1], again)
        return self.without([[call] for action in actions for call in action], found)[1]

    def without(self, actions: list[draws.Action], found: Difference) -> tuple[list[draws.Action], Difference]:
        """Leaves out actions, half of them first, as long as the same difference remains."""
        size = (len(actions) + 1) // 2
        while size:
            at = 0
            while at < len(actions):
                fewer = actions[:at] + actions[at + size :]
                other = self.play(fewer) if fewer else None
                if other and other.kind() == found.kind():
                    actions, found = fewer[: other.action + 1], other
                else:
                    at += size
            size //= 2
        return actions, found
