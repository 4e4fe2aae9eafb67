"""Class archives change neither what a JVM runs, nor a digest when their cache is lost."""

import json
import subprocess
import zipfile
from pathlib import Path
from typing import Any

import pytest

FAMILY_SEED = "0xb7a9c01e00000001"
SOURCE = """
class Library { static String word() { return "one"; } }
class App {
    public static void main(String[] arguments) {
        System.out.println("word=" + Library.word() + " " + new Object().hashCode() + " " + System.nanoTime());
    }
}
"""


def test_an_archive_follows_the_jars_and_never_the_cache(
    trial: Any, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (folder / "App.java").write_text(SOURCE)
    subprocess.run(["javac", "-d", "classes", "App.java"], cwd=folder, check=True)
    loose = folder / "classes/Library.class"
    library = loose.read_bytes()
    loose.unlink()

    def pack(word: bytes) -> None:
        with zipfile.ZipFile(folder / "library.jar", "w") as jar:
            jar.writestr("Library.class", library.replace(b"one", word))

    def run(word: str, source: str, *options: str, seed: str = FAMILY_SEED) -> str:
        words = ["java", *options, "-Xlog:class+load:file=loads.txt", "-cp", "classes:*", "App"]
        workload = [{"program": {"name": "app", "run": words}}]
        assert f"word={word}" in trial(workload=workload, words=f"run --seed={seed} --until=5s --only=app").text
        latest = folder.parent / "out/latest"
        assert f" Library source: {source}" in (latest / "files/loads.txt").read_text()
        result = json.loads((latest / "result.json").read_text())
        assert not any("trial/classes" in path for path in result["files_read"])
        return str(result["digest"])

    pack(b"one")
    cache = folder.parent / "cache"
    monkeypatch.setenv("XDG_CACHE_HOME", str(cache))
    run("one", "shared")
    # The jar keeps its size, so the JVM would not notice.
    pack(b"two")
    digest = run("two", "shared")
    made = {it: it.stat().st_mtime_ns for it in cache.rglob("*") if it.suffix in (".jsa", ".list")}
    assert run("two", "shared") == digest
    assert made and made == {it: it.stat().st_mtime_ns for it in made}
    monkeypatch.setenv("XDG_CACHE_HOME", str(folder / "App.java"))
    assert run("two", "shared") == digest

    run("two", "file:", seed="1")
    run("two", "file:", "-Xshare:auto")
    loose.write_bytes(library.replace(b"one", b"own"))
    run("own", "file:")
