"""Does `trial new` start a JVM without a shell where it can? A shell may keep SIGTERM from it."""

import json
import os
import subprocess
from pathlib import Path

import pytest


@pytest.mark.parametrize(
    ("command", "words"),
    [
        ("java -Da=b -cp 'jars/*' App", ["java", "-Da=b", "-cp", "jars/*", "App"]),
        ("""bin/java  -Da="b 'c" App '' '$d'""", ["bin/java", "-Da=b 'c", "App", "", "$d"]),
        ('java -cp "$JARS" App', None),
        ("java -jar app-*.jar", None),
        ("java -Da=b App >log", None),
        ("java -Da=b App # later", None),
        ("TOOL=bin/java ./start", None),
    ],
)
def test_a_shell_is_only_for_what_needs_one(tmp_path: Path, command: str, words: list[str] | None) -> None:
    subprocess.run([os.environ["TRIAL"], "new", "it", "--program", command, "--input=orders"], cwd=tmp_path, check=True)
    assert json.dumps(words or ["sh", "-c", command]) in (tmp_path / "it.scenario.json").read_text()
