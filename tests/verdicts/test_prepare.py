"""`prepare` fills a program's home before the run. Its result is cached, and no run can tell."""

import re
import shutil
from pathlib import Path

import pytest
from composing import Project
from test_ready import IDLE, Json, Stack, program

FILL = """\
cd; mkdir -p data/empty; ln -s data/rows link
cat /trial/work/rows.txt >data/rows; od -An -N8 -tx8 /dev/urandom >data/drawn; date +%F.%N >>data/drawn
"""


@pytest.fixture
def cache(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    return tmp_path / "cache"


@pytest.fixture
def stack(folder: Path, cache: Path) -> Stack:
    (folder / "rows.txt").write_text("first row\n")
    return Stack(folder)


def prepared(line: str, fill: str = FILL, **more: object) -> Json:
    return program("db", line, prepare=["sh", "-c", fill], **more)


def log(stack: Stack, name: str = "db") -> str:
    return (stack.folder / f"../out/latest/logs/{name}.log").read_text()


def test_a_run_is_the_same_with_and_without_the_cache(stack: Stack, cache: Path) -> None:
    stack.write(prepared(f"cd; ls -lRi --full-time; cat link data/drawn; echo changed >>link; {IDLE}"))

    def run() -> tuple[list[str], list[int]]:
        digest = re.findall(r"trace \w{8}", stack.trial(0))
        return [*digest, log(stack)], [it.stat().st_ctime_ns for it in cache.rglob("drawn")]

    first, made = run()
    assert all(it in first[1] for it in ["first row", "data/empty", "2025-12-31."])
    assert len(made) == 1
    assert run() == (first, made)
    shutil.rmtree(cache)
    assert run()[0] == first
    (stack.folder / "rows.txt").write_text("other row\n")
    assert "rows.txt has changed" in stack.trial(0, "replay ../out/latest")
    assert "other row" in run()[0][1]


def test_each_instance_has_a_copy_that_outlasts_a_power_loss(stack: Stack) -> None:
    power = {"id": "power", "when": {"at": "2s"}, "do": {"crash": {"node": "db-1", "lose_unsynced": True}}, "for": "1s"}
    line = f"cd; [ -d moved ] || mv data moved; echo {{name}} >>moved/rows; sync; xargs <moved/rows; {IDLE}"
    stack.write(prepared(line, count=2), faults=[power]).trial(0)
    assert re.findall("first row.*", log(stack, "db-1")) == ["first row db-1", "first row db-1 db-1"]
    assert re.findall("first row.*", log(stack, "db-2")) == ["first row db-2"]


def test_no_secret_reaches_the_cache(stack: Stack, cache: Path) -> None:
    (stack.folder / "db.env").write_text("TOKEN=hush-one\n")
    (stack.folder / "key").write_text("hush-two\n")
    secrets = {"env_file": "db.env", "volumes": ["./key:/run/secrets/key:ro"], "env": {"PASSWORD": "hush-three"}}
    stack.write(prepared(IDLE, "{ env; cat db.env key /run/secrets/key rows.txt; true; } >~/all", **secrets)).trial(0)
    kept = b"".join(it.read_bytes() for it in cache.rglob("*") if it.is_file())
    assert (b"first row" in kept, b"hush" in kept) == (True, False)


@pytest.mark.parametrize(
    ("fill", "more", "code", "text"),
    [
        ("echo no space; exit 4", {}, 1, "`prepare` fails: it ends with exit code 4, after `no space`"),
        ("sleep 999", {}, 1, "does not end within 10 simulated minutes"),
        ("echo {env:TOKEN}", {}, 2, "`prepare` gets no variables and no placeholders"),
        ("true", {"image": "./none"}, 2, "a program with an image has no `prepare`"),
    ],
)
def test_mistakes_are_named(stack: Stack, fill: str, more: Json, code: int, text: str) -> None:
    assert text in stack.write(prepared(IDLE, fill, **more)).trial(code)


def test_the_import_prepares_a_database_without_its_secrets(tmp_path: Path) -> None:
    services = """\
  db: { image: "postgres:15", environment: [POSTGRES_PASSWORD=hush-1, POSTGRES_INITDB_ARGS=-k, TZ=Europe/Oslo] }
  memory: { image: postgres, tmpfs: /var/lib/postgresql/data }
  plain: { image: mysql, command: --lower-case-table-names=1 }
  private: { image: mysql, command: "--server-id=${ID}" }
"""
    project = Project(tmp_path).write(services, {".env": "ID=4711"})
    told = project.new("--stack")
    assert "$ env TRIAL_PREPARE=yes IMAGE_VERSION=15 POSTGRES_INITDB_ARGS=-k TZ=Europe/Oslo bash" in told
    assert [name for name, node in project.nodes().items() if "prepare" in node] == ["db", "plain"]
    assert "`prepare` of plain runs: env" in project.trial("check", "shop.scenario.json")
