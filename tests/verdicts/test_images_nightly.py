"""Images that debootstrap and umoci have built. Needs what images/build needs."""

import json
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest
from containers import Json, Project, sh

SOURCES = Path(__file__).parent / "images"
BUILT = Path(__file__).parents[2] / "target/verdicts/images"
POSTGRES = f"{BUILT}/layout:postgres"


@pytest.fixture
def it(tmp_path: Path) -> Project:
    done = BUILT / "done"
    if not done.exists() or any(file.stat().st_mtime > done.stat().st_mtime for file in SOURCES.iterdir()):
        subprocess.run([SOURCES / "build", BUILT], check=True)
        done.touch()
    project = Project(tmp_path)
    project.variables["TRIAL_IMAGE_CACHE"] = str(tmp_path.parent / "image-cache")
    return project


def test_users_and_permissions_agree_with_linux_in_an_image_with_musl(it: Project) -> None:
    linux = subprocess.check_output([BUILT / "musl/users"], cwd=it.folder, text=True).splitlines()
    it.run({"image": f"{BUILT}/layout:musl"})
    assert len(linux) == 200 * 26
    assert [pair for pair in zip(linux, it.printed(), strict=True) if pair[0] != pair[1]][:5] == []


def test_the_tools_that_switch_the_user(it: Project) -> None:
    tools = ["gosu postgres", "setpriv --reuid=999 --regid=999 --clear-groups", "chroot --userspec=postgres /"]
    line = "; ".join(f"{tool} id -un" for tool in tools) + "; chmod u+s /bin/id; gosu postgres id -un"
    it.run(sh(line, image=POSTGRES, entrypoint=[]))
    assert it.printed() == ["postgres"] * 3 + ["root"]


def test_stacks_have_the_paths_and_sources_of_the_image(it: Project) -> None:
    (it.folder / "app.py").write_text("import threading\nthreading.Event().wait()\n")
    it.run({"image": POSTGRES, "entrypoint": ["python3", "main.py"], "volumes": ["./app.py:/main.py"]})
    text = it.trial("replay", "--at=5s", "--stacks=app")
    assert "app.py:2" in text
    assert "threading.Event().wait()" in text
    assert "image-cache" not in text


def write_database(it: Project, image: str) -> None:
    (it.folder / "init.sql").write_text("create table orders (id int primary key);")
    insert = 'psql -qc "insert into orders values ($n) on conflict do nothing"'
    line = f"for n in 1 2 3 4; do until sleep 4; {insert}; do :; done; done; psql -Atc 'select sum(id) from orders'"
    volumes = ["data:/var/lib/postgresql/data", "./init.sql:/docker-entrypoint-initdb.d/init.sql:ro"]
    power: Json = {"crash": {"node": "db", "lose_unsynced": True}}
    it.write(
        {"name": "db", "image": image, "volumes": volumes, "env": {"POSTGRES_PASSWORD": "secret"}},
        sh(line, image=image, entrypoint=[], run_as="postgres", env={"PGHOST": "db", "PGPASSWORD": "secret"}),
        faults=[{"id": "power", "when": {"at": "15s"}, "do": power, "for": "1s"}],
        phases={"chaos": "30s", "settle": "5s"},
    )


def test_postgres_survives_a_power_loss_with_one_digest_under_any_root_and_user(it: Project, tmp_path: Path) -> None:
    shutil.copytree(BUILT / "layout", it.folder / "layout")
    write_database(it, "./layout:postgres")
    it.trial("run", "it.json")
    assert it.printed()[-1] == "10"
    for part in ('owned by user "postgres"', "automatic recovery in progress"):
        assert part in "\n".join(it.printed("db"))
    # One root is a small Debian. The other has nothing but Trial and its libraries.
    shutil.copytree(BUILT / "debian", tmp_path / "60001", symlinks=True, ignore=shutil.ignore_patterns("dev", "proc"))
    libraries = re.findall(r"/\S+", subprocess.check_output(["ldd", os.environ["TRIAL"]], text=True))
    for user, mask in (("60001", "022"), ("60002", "077")):
        script = f"""mkdir -p {user}; cd {user}; mkdir -p dev proc tmp; chmod 1777 tmp
            mkdir own; cp -L {" ".join(libraries)} own; cp "$TRIAL" trial; cp -r ../project .; chown -R {user} project
            for it in null zero; do touch dev/$it; mount --bind /dev/$it dev/$it; done; mount -t proc proc proc
            umask {mask}; env -i HOME=/tmp "$(command -v chroot)" --userspec={user}:{user} . \
                /own/ld-linux-x86-64.so.2 --library-path /own /trial run /project/it.json --no-ci --out=/tmp/out"""
        subprocess.run(["unshare", "--mount", "sh", "-ec", script], cwd=tmp_path, check=True)
        assert json.loads((tmp_path / user / "tmp/out/latest/result.json").read_text())["digest"] == it.digest()
