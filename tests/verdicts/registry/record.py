"""Records the responses of Confluent's Schema Registry, which the tests of trial-services replay against Trial's.

    cd tests/verdicts && python -m registry.record http://127.0.0.1:8081 [CLASS_PATH]

The registry must be empty, with its default settings. Set schema.providers.json.fetch.remote.schemas=false, so that it
downloads nothing. The recording has all fields, but neither the times nor the wording of messages. With the class
path of Confluent's Java serializers, it also records what those write.
"""

import json
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from .bodies import Json, call
from .families import FAMILIES
from .schemas import SCHEMAS
from .script import requests

FOLDER = Path(__file__).parents[3] / "host/services/tests/confluent"
SERIALIZED = Path(__file__).with_name("serialized.txt")
ERROR_TYPE = re.compile(r"""errorType:["'](\w+)""")
# These entries of `messages` are data.
FACTS = ("{oldSchema", "{validateFields")


def error_types(text: str) -> list[str]:
    return sorted(set(ERROR_TYPE.findall(text)))


def reduced(response: Any) -> Any:
    """Keeps the error types of a message, and the presence of a time."""
    if isinstance(response, list):
        return [reduced(it) for it in response]
    if not isinstance(response, dict):
        return response
    result = response | {key: 0 for key in ("ts", "createTs") if key in response}
    if "message" in response:
        result["message"] = error_types(response["message"])
    if "messages" in response:
        facts = [it for it in response["messages"] if it.startswith(FACTS)]
        result["messages"] = error_types(" ".join(response["messages"])) + facts
    return result


def exchange(url: str, line: str, body: object = None) -> Json:
    status, response = call(url, line, body)
    if status == 500 and response["error_code"] != 500:
        sys.exit(f"{line}: {response}. On a busy machine, raise kafkastore.timeout.ms")
    sent = {} if body is None else {"body": body}
    return {"request": line, **sent, "status": status, "response": reduced(response)}


def api(url: str) -> Iterator[Json]:
    guid = ""
    for line, body in requests():
        yield (seen := exchange(url, line.replace("/GUID", f"/{guid}"), body))
        if isinstance(seen["response"], dict):
            guid = seen["response"].get("guid", guid)


def spellings(url: str, name: str) -> Iterator[Json]:
    """Each schema has a context of its own, so its ids do not depend on the other schemas."""
    for number, body in enumerate(SCHEMAS[name]):
        context = f"/subjects/:.{name}{number}:"
        yield (first := exchange(url, f"POST {context}a/versions", body))
        if first["status"] != 200:
            continue
        yield exchange(url, f"POST {context}b/versions?normalize=true", body)
        if name == "protobuf":
            yield (seen := exchange(url, f"GET {context}a/versions/1/schema?format=serialized"))
            if seen["status"] == 200:
                yield exchange(url, f"POST {context}c/versions", body | {"schema": seen["response"]})


def compatibility(url: str) -> Iterator[Json]:
    """A line with `errors` stands for one request for each subject of the family, with the error types of each."""
    for name, members in FAMILIES.items():
        for number, body in enumerate(members):
            yield (seen := exchange(url, f"POST /subjects/:.{name}:{number}/versions", body))
            assert seen["status"] == 200, seen
        line = f"POST /compatibility/subjects/:.{name}:{{}}/versions/1?verbose=true"
        for body in members:
            responses = [call(url, line.format(number), body)[1] for number in range(len(members))]
            errors = [" ".join(error_types(" ".join(it["messages"]))) for it in responses]
            assert [it["is_compatible"] for it in responses] == [not it for it in errors], responses
            yield {"request": line, "body": body, "errors": errors}


def serialized_by_java(url: str, class_path: str) -> str:
    java = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", class_path]
    return subprocess.check_output([*java, Path(__file__).with_name("Serializers.java"), url], text=True)


def main(url: str, class_path: str | None = None) -> None:
    if call(url, "GET /subjects?deleted=true") != (200, []):
        sys.exit(f"{url} is not an empty schema registry")
    parts = {"api": api(url), **{name: spellings(url, name) for name in SCHEMAS}, "compatibility": compatibility(url)}
    texts = {name: "".join(json.dumps(it, separators=(",", ":")) + "\n" for it in part) for name, part in parts.items()}
    for name, text in texts.items():
        (FOLDER / f"{name}.jsonl").write_text(text)
    if class_path:
        SERIALIZED.write_text(serialized_by_java(url, class_path))


if __name__ == "__main__":
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    main(*sys.argv[1:])
