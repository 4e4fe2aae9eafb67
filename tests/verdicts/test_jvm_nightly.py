"""A tuned JVM runs the user's code with the user's options, and a run has one digest whatever the cache holds."""

import io
import json
import shutil
import subprocess
import zipfile
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

FAMILY_SEED = "0xb7a9c01e00000001"
JAVA = Path(shutil.which("java") or "java").resolve()
OLDER = sorted(Path("/usr/lib/jvm").glob("java-17-*/bin/java"))
SOURCE = """
class Library { static String word() { return "one"; } }
class App {
    public static void main(String[] arguments) {
        Runnable lambda = () -> System.out.print("word=");
        lambda.run();
        System.out.println(Library.word() + " " + new Object().hashCode() + " " + System.nanoTime());
    }
}
"""
MANIFEST = "Manifest-Version: 1.0\nMain-Class: org.springframework.boot.loader.launch.JarLauncher\nStart-Class: App\n"
LOG = "-Xlog:class+load:file=loads.txt"


@dataclass
class Run:
    digest: str
    printed: list[str]
    options: list[str]
    library_source: str


def jar_of(files: dict[str, bytes]) -> bytes:
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w", zipfile.ZIP_DEFLATED) as jar:
        for name, content in files.items():
            jar.writestr(name, content, zipfile.ZIP_STORED if name.endswith((".jar", "Library.class")) else None)
    return packed.getvalue()


@pytest.fixture(scope="module")
def classes(tmp_path_factory: pytest.TempPathFactory) -> dict[str, bytes]:
    place = tmp_path_factory.mktemp("classes")
    (place / "App.java").write_text(SOURCE)
    subprocess.run(["javac", "-J-XX:TieredStopAtLevel=1", "--release=17", "App.java"], cwd=place, check=True)
    return {it.stem: it.read_bytes() for it in place.glob("*.class")}


class Project:
    def __init__(self, trial: Any, folder: Path, classes: dict[str, bytes]) -> None:
        self.trial, self.folder, self.classes, self.cache = trial, folder, classes, folder.parent / "cache"
        (folder / "classes").mkdir()
        (folder / "classes/App.class").write_bytes(classes["App"])
        (folder / "library.jar").write_bytes(self.library(b"one"))

    def library(self, word: bytes) -> bytes:
        return jar_of({"Library.class": self.classes["Library"].replace(b"one", word)})

    def spring(self) -> dict[str, bytes]:
        """The index puts the library first that the jar has last."""
        return {
            "META-INF/MANIFEST.MF": MANIFEST.encode(),
            "META-INF/BOOT.SF": b"",
            "BOOT-INF/classes/App.class": self.classes["App"],
            "BOOT-INF/lib/a.jar": self.library(b"bad"),
            "BOOT-INF/lib/b.jar": self.library(b"one"),
            "BOOT-INF/classpath.idx": b'- "BOOT-INF/lib/b.jar"\n- "BOOT-INF/lib/a.jar"\n',
        }

    def run(self, words: list[str], seed: str = FAMILY_SEED, word: str = "one", **more: Any) -> Run:
        origin = {"origin": more.pop("origin")} if "origin" in more else {}
        workload = [{"program": {"name": "app", "run": words, **more}}]
        text = self.trial(workload=workload, words=f"run --seed={seed} --until=5s --only=app", **origin).text
        assert f"word={word}" in text
        latest = self.folder.parent / "out/latest"
        result = json.loads((latest / "result.json").read_text())
        assert not any(str(self.cache) in path for path in result["files_read"])
        loads = "".join(it.read_text() for it in (latest / "files").rglob("loads.txt"))
        printed = [it for it in (latest / "logs/app.log").read_text().splitlines() if " | " in it]
        options = result.get("tuned_jvms", {}).get("app", {}).get("options", [])
        source = loads.partition(" Library source: ")[2].split(" ")[0].split(":")[0]
        return Run(result["digest"], printed, options, source)

    def entries(self) -> set[Path]:
        return {it for it in self.cache.glob("trial/starts/*") if it.is_dir()}


@pytest.fixture
def it(trial: Any, folder: Path, classes: dict[str, bytes], monkeypatch: pytest.MonkeyPatch) -> Project:
    monkeypatch.setenv("XDG_CACHE_HOME", str(folder.parent / "cache"))
    return Project(trial, folder, classes)


def test_an_archive_follows_the_jars_and_never_the_cache(it: Project, monkeypatch: pytest.MonkeyPatch) -> None:
    words = ["java", LOG, "-cp", "classes:*", "App"]
    first = it.run(words)
    assert (first.library_source, len(first.printed)) == ("shared", 1)
    assert any(option.startswith("-XX:AOTCache=") for option in first.options)
    # The jar keeps its size, so the JVM would not notice.
    (it.folder / "library.jar").write_bytes(it.library(b"two"))
    second, made = it.run(words, word="two"), it.entries()
    (it.folder / "notes.txt").write_text("a new file beside the scenario")
    assert it.run(words, word="two").digest == second.digest
    assert it.run(words, word="two", seed="0xb7a9c01e00000102").library_source == "shared"
    assert it.entries() == made
    monkeypatch.setenv("XDG_CACHE_HOME", str(it.folder / "notes.txt"))
    assert it.run(words, word="two").digest == second.digest
    (it.folder / "classes/Library.class").write_bytes(it.classes["Library"].replace(b"one", b"own"))
    assert it.run(words, word="own").library_source == "file"


def test_the_users_options_win(it: Project) -> None:
    def added(*options: str, seed: str = FAMILY_SEED, **more: Any) -> list[str]:
        return it.run(["java", *options, "-cp", "classes:*", "App"], seed, **more).options

    cheap = ["-XX:TieredStopAtLevel=1", "-XX:ReservedCodeCacheSize=240m", "-XX:+UseSerialGC"]
    assert added(seed="1", cpus=2) == cheap
    assert added("-Xshare:auto", cpus=2) == cheap
    (it.folder / "options").write_text("-XX:+UseParallelGC # a comment\n-Xshare:off")
    assert added("@options", cpus=2, env={"JAVA_TOOL_OPTIONS": "-XX:-TieredCompilation"}) == []
    assert added(tune_jvm=False) == []
    assert it.entries() == set()


def test_the_jvm_of_verify_is_tuned_and_reported(it: Project) -> None:
    phases = {"chaos": "1s", "settle": "1s"}
    it.trial(feed=False, verify="java -cp 'classes:*' App", words=f"run --seed={FAMILY_SEED}", phases=phases).expect(
        "PASS", 'Trial started the JVM of verify with C1 and an AOT cache. `"tune_jvm": false` turns that off'
    )


def test_a_run_that_an_earlier_version_has_recorded_keeps_its_command(it: Project) -> None:
    words = ["java", "-cp", "classes:*", "App"]
    origin = {"build": {"trial": "0.1.0", "binary": "0a1b2c3d", "loader": "2"}}
    recorded, plain, tuned = (it.run(words, "1", origin=origin, tune_jvm=tune) for tune in (None, False, True))
    assert recorded.options == []
    assert recorded.digest == plain.digest != tuned.digest


def test_branches_with_archives_have_the_digests_of_their_replays(it: Project) -> None:
    """The JVM of `verify` first starts in a branch, and no word of the scenario shows it."""
    (it.folder / "check").write_text("java -cp classes:library.jar App")
    more = {"nemesis": {"explore": True, "between": ["1s", "3s"]}, "phases": {"chaos": "4s", "settle": "5s"}}
    line = "java -cp 'classes:*' App; exec sleep 1000"
    result = it.trial(line, feed=False, verify=". ./check", words="fuzz --seeds=3 --jobs=1", **more)
    result.expect("PASS", "training the JVM of app")
    summary = json.loads((it.folder.parent / "out/fuzz/1/summary.json").read_text())
    assert summary["starts"] == {"branches": 3, "fresh": {}}
    assert len(list(it.cache.glob("trial/starts/*/classes.aot"))) == 2


@pytest.mark.parametrize("java", [JAVA, *OLDER], ids=lambda java: java.parts[-3])
def test_a_spring_boot_jar_behind_a_script_is_extracted_for_every_seed(it: Project, java: Path) -> None:
    (it.folder / "app.jar").write_bytes(b"#!/bin/sh\n" + jar_of(it.spring()))
    run = it.run(["sh", "-c", f"{java} {LOG} -jar app.jar; true"], "1")
    assert (run.library_source, len(run.printed)) == ("shared", 1)
    assert any(option.startswith("-XX:AOTCache=") for option in run.options) == (java == JAVA)


def test_an_unpacked_application_in_an_image_gets_an_archive(it: Project) -> None:
    image = it.folder / "image"
    for name, content in it.spring().items():
        (image / "app" / name).parent.mkdir(parents=True, exist_ok=True)
        (image / "app" / name).write_bytes(content)
    for name in ("lib", "lib64"):
        (image / name).symlink_to(f"usr/{name}")
    (image / "out").mkdir()
    (image / "out").chmod(0o777)
    words = ["/jdk/bin/java", "-Xlog:class+load:file=/out/loads.txt", MANIFEST.split()[3]]
    volumes = ["/usr:/usr:ro", f"{JAVA.parent.parent}:/jdk:ro"]
    run = it.run(words, "1", image="./image", workdir="/app", volumes=volumes, run_as="1234")
    assert (run.library_source, len(run.printed)) == ("shared", 1)
