"""Does a program that polls take its turns without the simulator, in the same run?"""

import json
import resource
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


def digest_and_switches(folder: Path, words: str) -> tuple[str, int]:
    before = resource.getrusage(resource.RUSAGE_CHILDREN).ru_nvcsw
    assert run(folder, words, "on").returncode == 0
    switches = resource.getrusage(resource.RUSAGE_CHILDREN).ru_nvcsw - before
    return json.loads((folder / "target/trial/latest/result.json").read_text())["digest"], switches


def test_polls_need_few_round_trips_and_change_no_run(tmp_path: Path) -> None:
    (tmp_path / "polls.py").write_text(POLLS)
    faults = [
        fault("pause", {"at": "2s"}, "pause"),
        fault("power", {"event": {"kind": "program.print", "nth": 20}}, "crash", lose_unsynced=True),
    ]
    write(tmp_path, "exec python3 polls.py", faults=faults, phases={"chaos": "12s", "settle": "5s"})
    digest, switches = digest_and_switches(tmp_path, "run")
    # A traced process waits for each of its turns.
    of_each_turn = digest_and_switches(tmp_path, "run --strace=app")
    assert digest == of_each_turn[0]
    assert switches < 12 * 1000


def test_no_process_polls_past_a_fork(tmp_path: Path) -> None:
    (tmp_path / "polls.py").write_text(POLLS)
    write(tmp_path, "exec python3 polls.py", nemesis={**NEMESIS, "rounds": 3})
    assert run(tmp_path, "fuzz --base=1 --seeds=12 --shard=4/4 --jobs=1").stderr.count(" same") == 3
