"""Sends the calls of a script to a cluster, and gives values that always differ names of their own."""

import json
import re
import time
from typing import Any

import clusters
import script
import sheet

# How long an answer may take, and how long a call with `until` or `while` is repeated.
SECONDS, PATIENCE = 10, 30
# After these the next call waits until the broker knows the change.
CHANGES = (
    "CreateTopics",
    "DeleteTopics",
    "CreatePartitions",
    "AlterConfigs",
    "IncrementalAlterConfigs",
    "ElectLeaders",
    "UpdateFeatures",
    "CreateAcls",
    "DeleteAcls",
    "AlterUserScramCredentials",
)
BARRIER = "barrier"
# Numbers that are only names.
IDS = ("producerId", "sessionId")
# Numbers that depend on how long the cluster has run, or on the machine.
CHANGING = {
    "ApiVersions": ["finalizedFeaturesEpoch"],
    "DescribeQuorum": ["highWatermark", "logEndOffset"],
    "DescribeLogDirs": ["totalBytes", "usableBytes", "logDir"],
}


class Conversation:
    """What was said so far: the names of values that always differ, such as ids."""

    def __init__(self, cluster: clusters.Cluster, patience: float = PATIENCE) -> None:
        self.cluster, self.patience = cluster, patience
        # Each name with its value, and with the field that it stands in if it is a number.
        # The broker's own settings name its directory and its addresses.
        self.names: dict[str, Any] = {
            "data": cluster.data,
            "address": f"{clusters.HOST}:{cluster.port}",
            "controller-address": f"{clusters.HOST}:{cluster.port + 1}",
        }
        self.changes = 0
        self.numbers: dict[tuple[str, int], str] = {
            ("port", cluster.port): "port",
            ("port", cluster.port + 1): "controller-port",
        }

    def told(self, request: Any) -> Any:
        """A request with `$name` replaced by the value."""
        if isinstance(request, dict):
            return {name: self.told(value) for name, value in request.items()}
        if isinstance(request, list):
            return [self.told(value) for value in request]
        if not isinstance(request, str):
            return request
        if request.startswith("$") and isinstance(self.names.get(request[1:], ""), list | None):
            return self.names[request[1:]]
        return re.sub(r"\$([\w-]+)", lambda it: str(self.names.get(it[1], "unknown")), request)

    def named(self, value: Any, api: str | None, field: str = "") -> Any:
        """An answer with values replaced by `$name`. Of sentences only counts whether there is one."""
        if isinstance(value, dict):
            return {
                name: self.named(each, api, name)
                for name, each in value.items()
                if (name, each) != ("throttleTimeMs", 0)
            }
        if isinstance(value, list):
            return [self.named(each, api, field) for each in value]
        if field == "throttleTimeMs":
            return "$throttled"
        if field in CHANGING.get(api or "", ()) and value not in (-1, 0, "", None):
            return f"${field}"
        if isinstance(value, str):
            if field in ("errorMessage", "documentation", "batchIndexErrorMessage"):
                return "$text" if value else None
            for name, known in self.names.items():
                if len(str(known)) > 8 or name == "cluster":
                    value = value.replace(str(known), f"${name}")
            value = re.sub(r"\b\w+-([0-9a-f-]{36}|[0-9a-f]{16})\b", "$member", value)
            return re.sub(r"\b\d{13}\b", lambda it: "$now" if self.is_now(int(it[0])) else it[0], value)
        if isinstance(value, int) and not isinstance(value, bool):
            if self.is_now(value):
                return "$now"
            if (field, value) in self.numbers:
                return f"${self.numbers[field, value]}"
        return value

    @staticmethod
    def is_now(milliseconds: int) -> bool:
        """Whether this is a time of today."""
        return abs(milliseconds - time.time() * 1000) < 86_400_000

    def learn(self, answer: Any) -> None:
        """Topic ids get the name of their topic, and the cluster's id is `cluster`."""
        if isinstance(answer, dict):
            if answer.get("clusterId"):
                self.names["cluster"] = answer["clusterId"]
            name, topic_id = answer.get("name", answer.get("topicName")), answer.get("topicId")
            if name and topic_id and set(topic_id) != {"A"}:
                self.names[f"id-of-{name}"] = topic_id
            answer = list(answer.values())
        if isinstance(answer, list):
            for each in answer:
                self.learn(each)

    def keep(self, call: script.Call, answer: Any) -> None:
        """Gives the values that the script wants to use again their names."""
        for name, field in call.kept.items():
            found = find(answer, field)
            # An answer that has no such value leaves the former one.
            if found not in (None, "", -1) or name not in self.names:
                self.names[name] = found
            if field in IDS and found not in (None, -1, 0 if field == "sessionId" else None):
                self.numbers.setdefault((field, found), name)

    def say(self, call: script.Call) -> sheet.Objects:
        """Makes one call; gives its answer as objects."""
        end = time.monotonic() + self.patience
        while True:
            objects = self.objects(call, self.send(call, call.waits, SECONDS))
            text = "\n".join(sheet.line(path, fields) for path, fields in objects.items())
            again = next((it for it in call.unless if it in text), None)
            if again is None and (call.until is None or call.until in text):
                break
            if time.monotonic() > end:
                objects[""] = {"outcome": f"always {again}" if again else f"never {call.until}"}
                break
            time.sleep(0.05)
        if call.api in CHANGES and not (self.cluster.secure and is_refusal(text)):
            self.settle()
        if call.api == "EndTxn" and '"NONE"' in text:
            self.await_markers(self.told(call.request)["transactionalId"])
        if call.closes:
            self.cluster.close(call.connection)
        time.sleep(call.pause)
        return objects

    def send(self, call: script.Call, waits: bool, seconds: float) -> dict[str, Any]:
        """Sends a request, or reads an answer that is due, and gives what Ask.java says."""
        asked = {"api": call.api, "version": call.version, "request": self.told(call.request)} if call.api else {}
        said = self.cluster.ask(connection=call.connection, wait=waits, seconds=seconds, **asked)
        if "mistake" in said and "$" not in json.dumps(call.request):
            raise SystemExit(f"{call.where}: {said['mistake']}")
        return said

    def objects(self, call: script.Call, said: dict[str, Any]) -> sheet.Objects:
        """What Ask.java has said, as objects. Learns names from it."""
        answer = said.get("answer")
        if answer is None:
            return {"": {"outcome": said.get("outcome", said.get("mistake"))}}
        self.learn(answer)
        self.keep(call, answer)
        return sheet.flatten(self.named(answer, call.api))

    def settle(self) -> None:
        """Waits until the broker has worked off all changes of metadata so far.

        A broker works off one after the other. When it knows a second change, it has finished the first.
        """
        for _ in range(2):
            self.changes += 1
            resource = {"resourceType": "2", "resourceName": BARRIER}
            config = {"name": "retention.ms", "configOperation": "0", "value": str(self.changes)}
            self.change("IncrementalAlterConfigs", "1", {"resources": [resource | {"configs": [config]}]})
            end = time.monotonic() + PATIENCE
            while f'"value": "{self.changes}"' not in json.dumps(
                self.change("DescribeConfigs", "4", {"resources": [resource | {"configurationKeys": ["retention.ms"]}]})
            ):
                if time.monotonic() > end:
                    raise SystemExit(f"{self.cluster.name} does not learn of changes")
        self.learn_topics()

    def await_markers(self, transactional_id: str) -> None:
        """A coordinator answers EndTxn before it writes the markers. If they never come, the next answers show it."""
        end, request = time.monotonic() + self.patience, {"transactionalIds": [transactional_id]}
        while "Prepare" in json.dumps(self.change("DescribeTransactions", "0", request)) and time.monotonic() < end:
            time.sleep(0.05)

    def learn_topics(self) -> None:
        self.learn(self.change("Metadata", "12", {"topics": None}))

    def change(self, api: str, version: str, request: Any) -> dict[str, Any]:
        call = {"api": api, "version": version, "request": request, "wait": True, "seconds": SECONDS}
        said = self.cluster.ask(BARRIER, **call)
        # The connection's SASL session may have ended.
        return self.cluster.ask(BARRIER, **call) if said.get("outcome") == "connection closed" else said

    def begin(self) -> None:
        """Waits until the broker can create topics and has a group coordinator."""
        end = time.monotonic() + 300
        topic = {"topics": [{"name": BARRIER, "numPartitions": "1", "replicationFactor": "1"}]}
        group = {"keyType": "0", "coordinatorKeys": ["any"]}
        for api, version, request, ready in (
            ("CreateTopics", "7", topic, ("NONE", "TOPIC_ALREADY_EXISTS")),
            ("FindCoordinator", "6", group, ("NONE",)),
        ):
            while find(said := self.change(api, version, request), "errorCode") not in ready:
                if time.monotonic() > end:
                    raise SystemExit(f"{self.cluster.name} does not get ready: {said}")
                time.sleep(0.1)
        self.settle()


def is_refusal(answer: str) -> bool:
    """Whether a request was refused as a whole, for lack of a right or of a login."""
    return '"NONE"' not in answer and bool(re.search("AUTHORIZATION_FAILED|ILLEGAL_SASL_STATE|closed", answer))


def find(answer: Any, field: str) -> Any:
    """The first value of this name in an answer."""
    if isinstance(answer, dict):
        if field in answer:
            return answer[field]
        answer = list(answer.values())
    if isinstance(answer, list):
        return next((found for each in answer if (found := find(each, field)) is not None), None)
    return None


def ask_all(system: type[clusters.Cluster], asker: clusters.Asker, name: str, steps: script.Steps) -> sheet.Steps:
    """Starts a cluster and makes all calls of a script: `[(title, [(call, objects)])]`."""
    release = clusters.release_of(clusters.settings(f"calls/{name}"))
    if release != asker.release:
        older = clusters.Asker(release)
        try:
            return ask_all(system, older, name, steps)
        finally:
            older.stop()
    secure = any("@" in call.connection for _, calls in steps for call in calls)
    with system(asker, more_settings=clusters.settings(f"calls/{name}"), secure=secure) as cluster:
        conversation = Conversation(cluster)
        conversation.begin()
        return [(title, [(str(call), conversation.say(call)) for call in calls]) for title, calls in steps]
