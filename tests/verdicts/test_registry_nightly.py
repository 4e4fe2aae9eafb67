"""Confluent's serializers with the schema registry, served and simulated.

Those for Java are not on Maven Central. Their test runs if CONFLUENT_CLASSPATH names their jars, for example
`confluent-8.4.2/share/java/kafka-serde-tools/*`.
"""

import base64
import importlib
import os
import pkgutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
from registry.bodies import proto
from registry.record import SERIALIZED, serialized_by_java
from test_registry import serve


def test_serializers_with_a_served_registry(folder: Path, tmp_path: Path) -> None:
    with serve(tmp_path) as it:
        printed = subprocess.check_output([sys.executable, folder / "serializers.py", it.url], text=True)
    assert printed == "avro ok\njson ok\nprotobuf ok\nrejected 40901\n"
    assert not [line for line in it.log if ": not " in line]


@pytest.mark.skipif("CONFLUENT_CLASSPATH" not in os.environ, reason="needs the jars of Confluent's serializers")
def test_java_serializers_write_the_same_bytes_as_with_confluents_registry(tmp_path: Path) -> None:
    with serve(tmp_path) as it:
        assert serialized_by_java(it.url, os.environ["CONFLUENT_CLASSPATH"]) == SERIALIZED.read_text()
    assert not [line for line in it.log if ": not " in line]


def test_serializers_in_a_simulation(trial: Any) -> None:
    program, registry = "serializers.py http://registry:8081", {"schema_registry": {"name": "registry"}}
    result = trial(program, feed=False, clients=[registry])
    parts = ["never reached a broker", "8 schemas", "shop.Order cannot be read as int"]
    result.expect("INCONCLUSIVE", *parts, without=["not checked", "not supported"])


def test_googles_types_are_known_and_keep_their_id_as_text(tmp_path: Path) -> None:
    modules = pkgutil.iter_modules(importlib.import_module("google.type").__path__, "google.type.")
    # Confluent's registry lacks this one, too.
    files = [importlib.import_module(it.name).DESCRIPTOR for it in modules if "localized_text" not in it.name]
    assert len(files) == 16
    with serve(tmp_path) as it:
        it.ok("PUT /config", {"compatibility": "NONE"})
        for file in files:
            names = [*file.message_types_by_name, *file.enum_types_by_name]
            fields = "".join(f"google.type.{name} f{number} = {number};" for number, name in enumerate(names, 1))
            it.ok("POST /subjects/a/versions", proto(f'import "{file.name}"; message M {{ {fields} }}'))
            descriptor = {"schemaType": "PROTOBUF", "schema": base64.b64encode(file.serialized_pb).decode()}
            first = it.ok("POST /subjects/a/versions", descriptor)
            assert it.ok("POST /subjects/a/versions", descriptor | {"schema": first["schema"]}) == first
