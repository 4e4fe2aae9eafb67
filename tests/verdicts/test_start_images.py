"""Do restarts and `verify` come from start images, with the runs of plain replays and random bytes of their own?"""

import ctypes
import json
import os
import re
from pathlib import Path

from test_branches import NEMESIS, campaign, run, write

IN_ACCESS, IN_CLOSE_NOWRITE = 0x1, 0x10
OF_FAMILY = "0xb7a9c00a5883a101"
# What it draws before its first contact must be new in the run, and its clocks must be right.
PROGRAM = """
import logging, os, random, sys, time
import drawn
began = time.monotonic()
wall = time.time()
with open("lives", "a+") as lives:
    lives.seek(0)
    former = lives.read().split()
    lives.write(" ".join(drawn.VALUES) + "\\n")
assert not set(former) & set(drawn.VALUES), "two lives have the same random bytes"
assert time.monotonic() - began < 2 and abs(os.stat("lives").st_mtime - wall) < 2, "a clock is stale"
if sys.argv[1:] != ["verify"]:
    os.execvp("kcat", ["kcat", "-CquE", "-b", "kafka:9092", "-t", "orders"])
"""
DRAWN = "import os, random\nVALUES = [str(random.random()), os.urandom(8).hex(), str(hash('a'))]\n"


def write_programs(folder: Path, **nemesis: int) -> None:
    (folder / "app.py").write_text(PROGRAM)
    (folder / "drawn.py").write_text(DRAWN)
    write(folder, nemesis={**NEMESIS, "weights": {"client_restart": 1}, **nemesis})
    scenario = json.loads((folder / "it.scenario.json").read_text())
    scenario["workload"][1]["program"] |= {"run": ["python", "-S", "app.py"], "count": 2}
    scenario["verify"]["run"] = ["sh", "-c", "exec python -S app.py verify"]
    (folder / "it.scenario.json").write_text(json.dumps(scenario))


def campaign_with_imports(folder: Path, mode: str) -> tuple[set[tuple[str, str, str | None]], int]:
    """Also counts how often the real `drawn.py` is read."""
    libc = ctypes.CDLL(None)
    with open(libc.inotify_init1(os.O_NONBLOCK), "rb", buffering=0) as events:
        assert libc.inotify_add_watch(events.fileno(), bytes(folder / "drawn.py"), IN_ACCESS | IN_CLOSE_NOWRITE) > 0
        runs = campaign(folder, "--seeds=4 --jobs=1", mode)
        return runs, memoryview(events.read(1 << 20)).cast("I")[1::4].tolist().count(IN_ACCESS)


def test_branches_import_less_and_give_the_same_runs(tmp_path: Path) -> None:
    write_programs(tmp_path)
    (forked, few), (plain, many) = (campaign_with_imports(tmp_path, mode) for mode in ("on", "off"))
    assert forked == plain
    assert [failure for _, _, failure in forked] == [None] * 4
    # Branches spare six first starts and three of `verify`. The rest are restarts.
    assert many - few > 9 + 2, (few, many)


def test_the_branches_of_a_limb_share_images_with_their_family(tmp_path: Path) -> None:
    write_programs(tmp_path, rounds=3)
    ended = run(tmp_path, "fuzz --base=1 --seeds=12 --jobs=2")
    assert "no failures in 12 runs" in ended.stdout
    assert len(re.findall(r"branch 0xb7aa\w+ \w+ same", ended.stderr)) == 2


def test_only_new_runs_of_a_family_have_start_images(tmp_path: Path) -> None:
    def process_id_of_verify(seed: str, **more: object) -> int:
        write(tmp_path, verify={"run": ["python", "-Sc", "import os; print('FAIL pid', os.getpid())"]}, **more)
        found = re.search(r"pid (\d+)", run(tmp_path, f"run --seed={seed}").stdout)
        assert found
        return int(found[1])

    assert process_id_of_verify(OF_FAMILY) == 1000
    recorded = json.loads((tmp_path / "target/trial/latest/scenario.json").read_text())["origin"]
    assert process_id_of_verify(OF_FAMILY, origin=recorded) == 1000
    del recorded["build"]["start_images"]
    assert process_id_of_verify(OF_FAMILY, origin=recorded) == process_id_of_verify("0x1") < 1000
