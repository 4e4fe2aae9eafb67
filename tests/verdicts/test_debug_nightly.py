"""`replay --debug` with real debuggers. Needs debugpy, a JDK, Maven, Node, gdb, a C compiler and Go."""

import json
import os
import re
import select
import shutil
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from replays import TRIAL, crash, scenario, trial

HERE = Path(__file__).parent
# The session timeout and the poll interval of the consumers are 6 s.
LONGER_THAN_THE_SESSION = 8
NO_REBALANCE = {"run": ["sh", "-c", "test $(wc -l <assignments) = 1 && test $(wc -l <orders) -ge 20"]}


class Terminal:
    """A command that a user types to."""

    def __init__(self, folder: Path, words: tuple[str, ...]) -> None:
        pipe = subprocess.PIPE
        self.process = subprocess.Popen(words, cwd=folder, stdin=pipe, stdout=pipe, stderr=subprocess.STDOUT)
        self.unread = ""

    def expect(self, pattern: str) -> str:
        """Reads up to the pattern, and returns its last group."""
        assert self.process.stdout
        while not (found := re.search(pattern, self.unread)):
            is_ready = select.select([self.process.stdout], [], [], 180)[0]
            more = os.read(self.process.stdout.fileno(), 1 << 16).decode(errors="replace") if is_ready else ""
            assert more, f"no {pattern} in {self.unread}"
            print(more, end="")
            self.unread += more
        self.unread = self.unread[found.end() :]
        return found[found.lastindex or 0]

    def type(self, line: str, pattern: str = "") -> str:
        assert self.process.stdin
        os.write(self.process.stdin.fileno(), f"{line}\n".encode())
        return self.expect(pattern)

    def port(self) -> str:
        return self.expect(r"waits for a debugger on 127.0.0.1:(\d+)\n")


Start = Callable[..., Terminal]


class Dap:
    """An IDE's side of the Debug Adapter Protocol."""

    def __init__(self, settings: dict[str, Any], source: Path) -> None:
        self.file = socket.create_connection(("127.0.0.1", settings["connect"]["port"]), timeout=180).makefile("rwb")
        self.sent = 0
        self.ask("initialize", adapterID="test", linesStartAt1=True, pathFormat="path")
        self.ask("attach", "initialized", **settings)
        self.ask("setBreakpoints", source={"path": str(source)}, breakpoints=[{"line": marked_line(source)}])
        self.thread = self.ask("configurationDone", "stopped")["threadId"]

    def ask(self, command: str, event: str = "", /, **arguments: object) -> dict[str, Any]:
        self.sent += 1
        body = json.dumps({"seq": self.sent, "type": "request", "command": command, "arguments": arguments}).encode()
        self.file.write(b"Content-Length: %d\r\n\r\n%s" % (len(body), body))
        self.file.flush()
        while True:
            length = int(self.file.readline().split()[1])
            message = json.loads(self.file.read(length + 2))
            assert message.get("success", True), message
            if message.get("event") == event or (not event and message.get("request_seq") == self.sent):
                return dict(message.get("body", {}))

    def evaluate(self, expression: str) -> str:
        frame = self.ask("stackTrace", threadId=self.thread)["stackFrames"][0]["id"]
        return str(self.ask("evaluate", expression=expression, frameId=frame)["result"])

    def leave(self) -> None:
        self.ask("disconnect")
        self.file.close()


def marked_line(source: Path) -> int:
    return next(nth for nth, line in enumerate(source.read_text().splitlines(), 1) if line.endswith("breakpoint"))


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    return shutil.copytree(HERE / "debugged", tmp_path / "debugged")


@pytest.fixture
def start(folder: Path) -> Iterator[Start]:
    started: list[Terminal] = []

    def one(*words: str) -> Terminal:
        started.append(Terminal(folder, words))
        return started[-1]

    yield one
    for it in started:
        it.process.kill()
        print(it.process.communicate()[0].decode(errors="replace"))


def debug(start: Start, *words: str) -> Terminal:
    return start(*TRIAL, "replay", "--debug", "app:0", *words)


def gdb(start: Start, replay: Terminal) -> Terminal:
    command = replay.expect(r"terminal +(.*)\n")
    return start("sh", "-c", f"exec {command} -nx -q")


@pytest.mark.parametrize(
    ("run", "at"), [(["python", "member.py"], []), (["sh", "-c", "python -V; python -um member; :"], ["--at", "7s"])]
)
def test_python_keeps_its_session_at_a_breakpoint(folder: Path, start: Start, run: list[str], at: list[str]) -> None:
    scenario(folder, run, verify=NO_REBALANCE)
    replay = debug(start, "it.json", *at)
    ide = Dap(json.loads(replay.expect(r"VS Code +(.*)\n")), folder / "member.py")
    before = float(ide.evaluate("__import__('time').time()"))
    time.sleep(LONGER_THAN_THE_SESSION)
    assert float(ide.evaluate("__import__('time').time()")) - before < 0.5
    offset = int(ide.evaluate("offset"))
    assert offset > 10 if at else offset == 0
    ide.ask("continue", "stopped", threadId=ide.thread)
    assert int(ide.evaluate("offset")) == offset + 1
    ide.leave()
    replay.expect("PASS")
    assert replay.process.wait() == 0


def test_an_exception_is_the_same_failure_under_debugpy(folder: Path, start: Start) -> None:
    (folder / "fails.py").write_text("import time\ntime.sleep(2)\n{}['key']  # breakpoint\n")
    scenario(folder, ["python", "fails.py"], {"until": "3s"})
    assert trial(folder, "run", "it.json").returncode == 1
    replay = debug(start, "--seeds=1")
    replay.expect("the same failure occurs with the same seed")
    ide = Dap(json.loads(replay.expect(r"VS Code +(.*)\n")), folder / "fails.py")
    ide.ask("continue", threadId=ide.thread)
    replay.expect(r"app has ended\n\n.*none on any other\nFAIL.*\n.*KeyError")


def test_ctrl_c_ends_the_wait(folder: Path, start: Start) -> None:
    scenario(folder, ["python", "member.py"])
    replay = debug(start, "it.json")
    replay.port()
    replay.process.send_signal(signal.SIGINT)
    assert replay.process.wait(180) == 130


def test_a_missing_agent_is_named(folder: Path, start: Start) -> None:
    subprocess.run(["python", "-m", "venv", "--without-pip", "bare"], cwd=folder, check=True)
    scenario(folder, ["bare/bin/python", "member.py"])
    start("env", "PATH=", *TRIAL, "replay", "it.json", "--debug=app:0").expect("`pip install debugpy`")


@pytest.mark.parametrize("at", [[], ["--at", "7s"]])
def test_java_keeps_its_session_at_a_breakpoint(folder: Path, start: Start, at: list[str]) -> None:
    jars = folder.parent.parent / "jars"
    if not jars.exists():
        maven = ["mvn", "-q", "-f", str(HERE / "../../examples/programs/java"), "dependency:copy-dependencies"]
        subprocess.run([*maven, f"-DoutputDirectory={jars}"], check=True)
        subprocess.run(["javac", "-g", "-cp", f"{jars}/*", "-d", jars, folder / "Member.java"], check=True)
    scenario(folder, ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{jars}:{jars}/*", "Member"], verify=NO_REBALANCE)
    replay = debug(start, "it.json", *at)
    jdb = start("jdb", "-J-XX:TieredStopAtLevel=1", "-attach", f"127.0.0.1:{replay.port()}")
    hit = r"(?s)Breakpoint hit.*main\[1\]"
    jdb.expect(r"(?s)VM Started.*\[1\]")
    jdb.type(f"stop at Member:{marked_line(folder / 'Member.java')}", "breakpoint")
    jdb.type("cont", hit)
    time.sleep(LONGER_THAN_THE_SESSION)
    offset = int(jdb.type("print offset", r"offset = (\d+)\nmain\[1\]"))
    assert offset > 10 if at else offset == 0
    jdb.type("cont", hit)
    assert int(jdb.type("print order.offset()", r" = (\d+)\nmain\[1\]")) == offset + 1
    # The agent reports each loaded class. That must not delay the start.
    assert at or float(replay.expect(r"([\d.]+) s  app has stopped")) < 5
    jdb.type("exit")
    replay.expect("PASS")
    assert replay.process.wait() == 0


def test_node_keeps_its_failure_and_waits_again_after_a_crash(folder: Path, start: Start) -> None:
    scenario(folder, ["node", "ticks.js"], {"until": "11s"}, faults=crash("3500ms"))
    assert trial(folder, "run", "it.json").returncode == 1
    replay = debug(start, "--at", "1500ms")
    replay.expect("the same failure")
    for first in [2, 1]:
        node = start("node", "inspect", f"127.0.0.1:{replay.port()}")
        node.expect(r"(?si)break (on start )?in.*debug>")
        line = marked_line(folder / "ticks.js")
        node.type(f"sb('ticks.js', {line})", "debug>")
        node.type("cont", rf"(?s)ticks.js:{line}.*debug>")
        node.type("exec ticks + 1000", str(first + 1000))
        node.type(f"cb('ticks.js', {line})", "debug>")
        node.type("cont")
        replay.expect("app has ended")
    replay.expect("exit code 7\n")
    assert replay.process.wait() == 1


@pytest.mark.parametrize("at", [[], ["--at", "2500ms"]])
def test_gdb_leaves_the_run_as_it_was(folder: Path, start: Start, at: list[str]) -> None:
    subprocess.run(["cc", "-g", "-pthread", "-o", "ticks", "ticks.c"], cwd=folder, check=True)
    scenario(folder, ["sh", "-c", "./ticks; exit $?"], {"until": "6500ms"})
    assert trial(folder, "run", "it.json").returncode == 1
    replay = debug(start, *at)
    it = gdb(start, replay)
    it.type("break tick if nth == 4\ncontinue", r"tick \(nth=4\)")
    it.type("monitor time", r"4\.\d+s")
    it.type("thread apply 1 backtrace", r"in main .*ticks.c:\d+")
    it.type("next\nnext\nprint total", "= 10\n")
    it.type("print half(5)", "= 2.5\n")
    it.type("finish", "Value returned")
    it.type("tbreak clock_nanosleep\ncontinue\nstepi 200\nmonitor time", r"5\.\d+s")
    it.type("continue", "exited with code 07")
    replay.expect("  identical to the recording")
    assert replay.process.wait() == 1


def test_gdb_interrupts_a_loop_beyond_its_limit(folder: Path, start: Start) -> None:
    subprocess.run(["cc", "-g", "-pthread", "-o", "ticks", "ticks.c"], cwd=folder, check=True)
    scenario(folder, ["./ticks", "loop"], {"until": "6500ms", "computes": "1s"})
    replay = debug(start, "it.json")
    it = gdb(start, replay)
    it.type("tbreak main\ncontinue", "main \\(")
    it.type("continue", "Continuing")
    time.sleep(4)
    it.process.send_signal(signal.SIGINT)
    it.expect(r"(?s)SIGINT.*total\+\+")
    it.type("set var arguments = 1\ndetach")
    replay.expect("exit code 8")


def test_gdb_steps_through_go(folder: Path, start: Start) -> None:
    subprocess.run(["go", "build", "-gcflags=-N -l", "ticks.go"], cwd=folder, check=True)
    scenario(folder, ["./ticks"], {"until": "6500ms"})
    assert trial(folder, "run", "it.json").returncode == 1
    replay = debug(start, "--at", "2500ms")
    it = gdb(start, replay)
    it.type(f"tbreak ticks.go:{marked_line(folder / 'ticks.go')}\ncontinue", "println")
    it.type("print nth", "= 3\n")
    it.type("next", "for nth")
    it.type("detach")
    replay.expect("  identical to the recording")
