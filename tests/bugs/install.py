"""Installs a program with one version of its library."""

import fcntl
import os
import shutil
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

SOURCES = Path(__file__).resolve().parent / "programs"
TARGET = SOURCES.parents[2] / "target/bugs"


class BenchmarkError(Exception):
    """A bug could not be measured."""


@dataclass(frozen=True)
class Program:
    source: str
    library: str
    verify: str
    """The arguments of verify.sh."""
    arguments: str = ""


@dataclass(frozen=True)
class Installed:
    folder: Path
    command: str
    env: dict[str, str]


def call(folder: Path, *words: str | Path, env: dict[str, str] | None = None) -> str:
    ended = subprocess.run(words, cwd=folder, env=env, capture_output=True, text=True, errors="replace", check=False)
    if ended.returncode:
        raise BenchmarkError(f"`{' '.join(map(str, words))}` failed in {folder}:\n{ended.stdout}{ended.stderr}")
    return ended.stdout


def build_python(app: Path, program: Program, version: str) -> None:
    # The old releases have no wheels for a newer Python.
    call(app, "python3.11", "-m", "venv", "--without-pip", "../venv")
    pip = [sys.executable, "-m", "pip", "--python", "../venv/bin/python", "--disable-pip-version-check"]
    call(app, *pip, "install", "--only-binary=:all:", f"{program.library}=={version}")


def build_node(app: Path, program: Program, version: str) -> None:
    call(app, "npm", "install", "--ignore-scripts", "--no-audit", "--prefix", ".", f"{program.library}@{version}")


def build_go(app: Path, program: Program, version: str) -> None:
    (app / "go.mod").write_text(f"module app\ngo 1.27.0\nrequire {program.library} v{version}\n")
    call(app, "go", "build", "-mod=mod", "-buildvcs=false", "-o", "app", env={**os.environ, "CGO_ENABLED": "0"})


def build_java(app: Path, program: Program, version: str) -> None:
    def coordinates(name: str) -> str:
        return "<groupId>{}</groupId><artifactId>{}</artifactId><version>{}</version>".format(*name.split(":"))

    needed = [f"{program.library}:{version}", "org.slf4j:slf4j-simple:1.7.36"]
    dependencies = "".join(f"<dependency>{coordinates(it)}</dependency>" for it in needed)
    project = f"<modelVersion>4.0.0</modelVersion>{coordinates('app:app:1')}<dependencies>{dependencies}</dependencies>"
    (app / "pom.xml").write_text(f"<project>{project}</project>")
    env = {**os.environ, "JDK_JAVA_OPTIONS": "-XX:TieredStopAtLevel=1"}
    call(app, "mvn", "-q", "-B", "dependency:copy-dependencies", "-DoutputDirectory=lib", env=env)
    call(app, "javac", "-J-XX:TieredStopAtLevel=1", "-cp", "lib/*", "-d", "../classes", program.source)
    call(app, "jar", "--create", "--file=lib/app.jar", "--date=2025-01-01T00:00:00Z", "-C", "../classes", ".")


# By the suffix of the source: how it is built, whether the build reads it, and its command.
LANGUAGES = {
    ".py": (build_python, False, "python {}.py"),
    ".js": (build_node, False, "node {}.js"),
    ".go": (build_go, True, "./app"),
    ".java": (build_java, True, "exec java -XX:TieredStopAtLevel=1 -cp 'lib/*' {}"),
}


def install(program: Program, version: str, folder: Path) -> Installed:
    """Copies the program to a new folder. It is built only if the cache lacks it."""
    main = SOURCES / program.source
    build, is_compiled, command = LANGUAGES[main.suffix]
    sources = [main, *SOURCES.glob(f"service{main.suffix}")]
    cache = TARGET / "cache" / f"{main.stem}-{version}"
    app, stamp = cache / "app", cache / "built-from"
    app.mkdir(parents=True, exist_ok=True)
    inputs = program.library + "".join(it.read_text() for it in sources if is_compiled)
    with (cache / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        for source in [*sources, SOURCES / "verify.sh"]:
            shutil.copy(source, app)
        if not stamp.exists() or stamp.read_text() != inputs:
            build(app, program, version)
            stamp.write_text(inputs)
        shutil.copytree(app, folder, symlinks=True)
    command = f"{command.format(main.stem)} {program.arguments}".strip()
    # `trial new` gives a command with `=` to a shell, which would not pass SIGTERM on.
    if "=" in command and not command.startswith("exec "):
        command = f"exec {command}"
    return Installed(folder, command, {**os.environ, "PATH": f"{cache}/venv/bin:{os.environ['PATH']}"})
