"""Runs tests of one module, each in a process of its own. `suites` starts it on Linux and in the loader.

    suite_driver.py MODULE [TEST...]

MODULE is one of CPython's tests, or the path of a Go test binary. Without TEST, all tests that no rule leaves out run.
Each line of the output is a JSON array: the test, its status, and a detail. The status `begins` precedes a result.
"""

import contextlib
import importlib
import inspect
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Iterator
from pathlib import Path

TIMEOUT_SECONDS = 120
# Reasons to leave a test out. A pattern is searched in its name and, for Python, in its source with the comments.
LEFT_OUT = {
    "names another address": r"""\b(?!127\.)\d+\.\d+\.\d+\.\d+\b|["'][0-9a-f]+::""",
    "names or resolves another host": r"\w\.(org|com|net)\b|gethostby|getfqdn|getnameinfo\(\('",
    "uses an address family without loopback": r"^\w*(CAN|ISOTP|J1939|RDS|TIPC|VSOCK|QIPCRTR|Bluetooth)\w*Test\.",
    "signals a process that it has not started": r"^TestProcess(AlreadyDone|BadPID)\b",
    "changes the machine": r"clock_settime|sethostname",
    "is CPU-heavy": r"^StressTest\.|^TestExecutableDeleted\b",
}


def flatten(suite: unittest.TestSuite) -> Iterator[unittest.TestCase]:
    for test in suite:
        yield from flatten(test) if isinstance(test, unittest.TestSuite) else [test]


class PythonModule:
    def __init__(self, name: str) -> None:
        vars(importlib.import_module("test.support"))["use_resources"] = []
        self.directory = tempfile.mkdtemp()
        os.chdir(self.directory)
        self.module = importlib.import_module(f"test.{name}")
        suite = unittest.defaultTestLoader.loadTestsFromModule(self.module)
        self.tests = {test.id().removeprefix(f"test.{name}."): test for test in flatten(suite)}

    def names(self) -> list[str]:
        return list(self.tests)

    def source(self, name: str) -> str:
        """The socket tests have their client in a second method, `_NAME`."""
        method = name.rpartition(".")[2]
        halves = [getattr(self.tests[name], prefix + method, None) for prefix in ("", "_")]
        return "".join(inspect.getsource(half) for half in halves if inspect.ismethod(half))

    def run(self, name: str) -> tuple[str, str]:
        # Modules note their directory at import, and test_threadsignals its pid. Leftovers of other tests move away.
        os.rename(self.directory, tempfile.mkdtemp())
        os.mkdir(self.directory)
        os.chdir(self.directory)
        vars(self.module)["process_pid"] = os.getpid()
        result = unittest.TestResult()
        unittest.TestSuite([self.tests[name]]).run(result)
        for _, traceback in result.errors + result.failures:
            line = re.findall(r"([\w.]+)\", line (\d+)", traceback)[-1:] or [()]
            errors = re.findall(r"^(?!Traceback)\S.*", traceback, re.MULTILINE)
            return "failed", f"{':'.join(line[0])} {' | '.join(errors)}"
        if result.unexpectedSuccesses:
            return "failed", "unexpected success"
        return ("skipped", result.skipped[0][1]) if result.skipped else ("passed", "")


class GoPackage:
    def __init__(self, binary: str) -> None:
        self.binary = binary
        os.chdir(Path(os.environ["GOROOT"], "src", Path(binary).stem.replace("-", "/")))

    def names(self) -> list[str]:
        return re.findall(r"^Test\w*", subprocess.check_output([self.binary, "-test.list=^Test"], text=True), re.M)

    def source(self, name: str) -> str:
        return ""

    def run(self, name: str) -> tuple[str, str]:
        """The detail of a pass lists the skipped subtests."""
        command = [self.binary, "-test.short", "-test.v", f"-test.run=^{name}$"]
        ended = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace", check=False)
        skipped = re.findall(r"--- SKIP: (\S+)", ended.stdout)
        if ended.returncode == 0 and f"--- PASS: {name} " in ended.stdout:
            return "passed", " ".join(sorted(skipped))
        lines = [line.strip() for line in ended.stdout.splitlines() if not re.match(r"\s*(===|--- PASS)", line)]
        return "skipped" if name in skipped else "failed", " | ".join([*lines, f"exit code {ended.returncode}"])


def run_in_child(module: PythonModule | GoPackage, name: str, result: Path) -> list[str]:
    result.unlink(missing_ok=True)
    signal.signal(signal.SIGALRM, signal.SIG_DFL)
    child = os.fork()
    if child == 0:
        try:
            os.setpgid(0, 0)
            pid, null = os.getpid(), os.open(os.devnull, os.O_RDWR)
            for standard in range(3):
                os.dup2(null, standard)
            os.close(null)
            outcome = module.run(name)
            if os.getpid() == pid:
                result.write_text(json.dumps(outcome))
                os._exit(0)
        finally:
            os._exit(1)
    signal.signal(signal.SIGALRM, lambda *_: os.kill(child, signal.SIGKILL))
    signal.alarm(TIMEOUT_SECONDS)
    # As the first process of its machine, the driver inherits orphans.
    while (ended := os.wait())[0] != child:
        pass
    has_time_left = signal.alarm(0) > 0
    with contextlib.suppress(ProcessLookupError):
        os.killpg(child, signal.SIGKILL)
    if ended[1] == 0 and result.exists():
        return list(json.loads(result.read_text()))
    return ["failed", f"wait status {ended[1]}" if has_time_left else f"hangs for {TIMEOUT_SECONDS} s"]


def report(*fields: str) -> None:
    print(json.dumps(fields), flush=True)


def main(target: str, *names: str) -> None:
    # A shell starts background jobs with these ignored.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    signal.signal(signal.SIGQUIT, signal.SIG_DFL)
    result = Path(tempfile.mkdtemp(), "result.json")
    module = GoPackage(target) if target.endswith(".test") else PythonModule(target)
    for name in names or module.names():
        text = "" if names else f"{name}\n{module.source(name)}"
        if reasons := [reason for reason, pattern in LEFT_OUT.items() if re.search(pattern, text)]:
            report(name, "left out", reasons[0])
        else:
            report(name, "begins", "")
            status, detail = run_in_child(module, name, result)
            for subtest in detail.split() if status == "passed" else []:
                report(name, "skips", subtest)
            report(name, status, "" if status == "passed" else detail[:600])


if __name__ == "__main__":
    main(*sys.argv[1:])
