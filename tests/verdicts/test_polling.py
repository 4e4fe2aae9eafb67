"""Does a program that polls take its turns without the simulator, in the same run?"""

import os
import re
import resource
import subprocess
from pathlib import Path

from test_branches import NEMESIS, fault, run, write

POLLS = """
import mmap, os, select, subprocess, threading, time
reader = subprocess.Popen("kcat -CquE -b kafka:9092 -t orders -o beginning".split(), stdout=subprocess.PIPE)
with open("data", "a+b") as file:
    file.truncate(4096)
    counter = mmap.mmap(file.fileno(), 4096)
print("found", counter[:8].hex(), flush=True)
def count():
    for nth in range(1 << 60):
        counter[:8] = nth.to_bytes(8)
        time.sleep(0.0007)
threading.Thread(target=count, daemon=True).start()
while True:
    if select.select([reader.stdout], [], [], 0.001)[0]:
        print(len(os.read(reader.stdout.fileno(), 999)), time.monotonic_ns(), counter[:8].hex(), flush=True)
"""


def switches_of(folder: Path, words: str) -> tuple[str, int]:
    """The output of a command, and how often its processes have blocked."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN).ru_nvcsw
    typed = [os.environ["TRIAL"], *words.split()]
    ended = subprocess.run(typed, cwd=folder, capture_output=True, text=True, check=False)
    assert ended.returncode == 0, ended.stdout + ended.stderr
    return ended.stdout + ended.stderr, resource.getrusage(resource.RUSAGE_CHILDREN).ru_nvcsw - before


def test_polls_need_few_round_trips_and_change_no_run(tmp_path: Path) -> None:
    (tmp_path / "polls.py").write_text(POLLS)
    faults = [
        fault("pause", {"at": "2s"}, "pause"),
        fault("power", {"event": {"kind": "program.print", "nth": 20}}, "crash", lose_unsynced=True),
    ]
    write(tmp_path, "python3 polls.py | tee seen", faults=faults, phases={"chaos": "12s", "settle": "5s"})
    assert switches_of(tmp_path, "run it.scenario.json")[1] < 12 * 1000
    # A machine that is looked at waits for each of its turns.
    text, switches = switches_of(tmp_path, "replay latest --at=12s --exec=app -- cat seen")
    log = (tmp_path / "target/trial/latest/logs/app.log").read_text()
    seen = re.findall(r"^\d+ \d+ \w+$", text, re.MULTILINE)
    assert len(seen) > 20
    assert [line for line in seen if line not in log] == []
    assert switches > 12 * 2000


def test_no_process_polls_past_a_fork(tmp_path: Path) -> None:
    (tmp_path / "polls.py").write_text(POLLS)
    write(tmp_path, "exec python3 polls.py", nemesis={**NEMESIS, "rounds": 3})
    ended = run(tmp_path, "fuzz --base=1 --seeds=12 --shard=12/12 --jobs=1")
    assert re.findall(r"branch 0x(\w{5})\w+ \w+ same", ended.stderr) == ["b7a9c", "b7aa2"]
