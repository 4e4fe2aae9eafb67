"""Stacks of C, Go, Java and Node, and core files. Needs cc, go, a JDK, node, gdb, dlv and pystack."""

import subprocess
from pathlib import Path

import pytest
from test_stacks import Run, own_lines

PROGRAMS = {
    "c": ("cc -g -O2 -o app stuck.c", "./app"),
    "go": ("go build -o app stuck.go", "./app"),
    "stripped go": ("go build -trimpath -ldflags=-s -o app stuck.go", "./app"),
    "java": ("javac -d . Stuck.java", "java shop.Stuck"),
    "node": ("true", "node stuck.mjs"),
    "python": ("true", "python stuck.py waits"),
}


def built(folder: Path, language: str) -> str:
    build, command = PROGRAMS[language]
    subprocess.run(build.split(), cwd=folder / "stuck", check=True)
    return command


@pytest.mark.parametrize("language", ["c", "stripped go", "java", "node"])
def test_lines_at_a_print_an_exit_and_in_a_loop(folder: Path, language: str) -> None:
    command = built(folder, language)
    run = Run(folder, command)
    threads = run.threads("--at", run.events("program.print")[0])
    assert threads[0]["marked"]
    assert own_lines(threads[0])[0].endswith("// prints")
    assert sum(line.endswith("// waits") for it in threads for line in own_lines(it)) == 2
    if language != "c":
        assert "// exits" in run.trial("replay", "--stacks=app", "--at", run.events("program.end")[0])
    run = Run(folder, command + " loops", {"computes": "2s"})
    assert "// loops" in run.report
    assert run.marked()[0].endswith("// loops")


@pytest.mark.parametrize(
    ("language", "options", "typed", "part"),
    [
        ("c", "", "thread apply all bt\n", "stuck.c:9"),
        ("go", "--allow-non-terminal-interactive --check-go-version=false", "goroutines\nexit\n", "stuck.go:12"),
        ("java", "", "", "shop.Stuck.work() @bci=0, line=7"),
        ("python", "", "", "line 50, in work"),
    ],
)
def test_the_printed_command_reads_the_core(folder: Path, language: str, options: str, typed: str, part: str) -> None:
    run = Run(folder, built(folder, language))
    text = run.trial("replay", "--core=app", "--at=2s")
    assert "  identical" in text
    command = next(it for it in text.splitlines() if it.startswith("  "))
    read = subprocess.check_output(["sh", "-c", f"{command} {options}"], cwd=run.folder, input=typed, text=True)
    assert read.count(part) >= 2, read
