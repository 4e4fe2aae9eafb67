"""What a search has learned of the programs is kept until their files change, and never changes a run."""

import json
import shutil
from pathlib import Path
from typing import Any

import pytest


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
