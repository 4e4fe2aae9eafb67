"""What a search has learned of the programs is kept until their files change, and never changes a run."""

import json
import os
import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest
from test_branches import write


def test_usage_is_learned_once_for_each_state_of_the_files(
    trial: Any, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    cache = folder.parent / "cache"
    monkeypatch.setenv("XDG_CACHE_HOME", str(cache))

    def run() -> str:
        nemesis = {"explore": True, "between": ["1s", "3s"]}
        more = {"nemesis": nemesis, "phases": {"chaos": "4s", "settle": "5s"}}
        trial(". ./app.sh", feed=False, words="run --seed=1 --until=4s", **more)
        return str(json.loads((folder.parent / "out/latest/result.json").read_text())["digest"])

    def learned() -> dict[Path, tuple[int, str]]:
        return {it: (it.stat().st_mtime_ns, it.read_text()) for it in cache.rglob("result")}

    (folder / "app.sh").write_text("[ -e ends ] || exec sleep 1000")
    digest, first = run(), learned()
    assert [json.loads(text)["ended"] for _, text in first.values()] == [None]
    (folder / "notes.txt").write_text("a new file beside the scenario")
    assert (run(), learned()) == (digest, first)
    shutil.rmtree(cache)
    assert run() == digest

    # The program has looked for this file, and has not found it.
    (folder / "ends").touch()
    run()
    assert len(learned()) == 2
    (folder / "app.sh").write_text("sleep 5")
    digest = run()
    assert len({text for _, text in learned().values()}) == 3
    monkeypatch.setenv("XDG_CACHE_HOME", str(folder / "app.sh"))
    assert run() == digest


def test_a_secret_that_is_tried_as_a_path_stays_out_of_the_cache(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (folder := tmp_path / "app").mkdir()
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setenv("API_KEY", "k3y-0f-th3-t3st/s3c0nd")
    program = {"name": "app", "run": ["sh", "-c", '[ -e "$API_KEY" ] || exec sleep 1000'], "pass_env": ["API_KEY"]}
    write(folder, nemesis={"explore": True, "between": ["1s", "3s"]}, workload=[{"program": program}])
    command = [os.environ["TRIAL"], "run", "it.scenario.json", "--seed=1", "--until=2s"]
    subprocess.run(command, cwd=folder, capture_output=True, check=False)
    kept = b"".join(it.read_bytes() for it in (tmp_path / "cache").rglob("*") if it.is_file())
    assert bytes(folder) in kept
    assert b"k3y-0f" not in kept
