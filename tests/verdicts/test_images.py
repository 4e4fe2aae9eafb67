"""Own disks, volumes and images. Needs Debian's `busybox-static`."""

import bz2
import gzip
import json
import lzma
import shutil
import tarfile
from pathlib import Path

import pytest
from containers import Image, Json, Project, busybox, entry, sh, sha256, tar
from replays import crash


@pytest.fixture
def it(tmp_path: Path) -> Project:
    return Project(tmp_path)


def saved(it: Project, *layers: bytes, config: Json | None = None) -> str:
    (it.folder / "shop.tar").write_bytes(Image(busybox(), *layers, architecture="amd64", **config or {}).archive())
    return "shop.tar"


def test_each_instance_has_its_own_disk_and_verify_reads_them(it: Project) -> None:
    (it.folder / "log").write_text("old\n")
    it.run(
        sh("echo {name} >>log", count=2, own_disk=True),
        sh("echo shared >>log", name="other"),
        verify=sh("for it in . /trial/disks/*; do echo $(cat $it/log); done"),
    )
    assert it.printed("verify") == ["old shared", "old app-1", "old app-2"]
    assert (it.saved / "files/disks/app-2/log").read_text() == "old\napp-2\n"


def test_volumes_without_an_image(it: Project) -> None:
    (it.folder / "api").mkdir()
    (it.folder / "../init.sql").write_text("select\n")
    script = it.folder / "api/start"
    script.write_text("#!/bin/sh\necho $PWD $(cat /init/a.sql) | tee -a /var/lib/a/b/log /own/log log; sleep 3")
    script.chmod(0o755)
    volumes = ["data:/var/lib/a/b", "/own", "./api:/srv/api", "../init.sql:/init/a.sql:ro"]
    line = "sleep 5; wc -l </ro/log; touch /ro/log; ln /a/log /b/log; pwd; ls /c/api/../it.json; touch /c/api/new x"
    it.run(
        {"run": ["./start"], "workdir": "/srv/api", "volumes": volumes},
        sh(line, name="other", workdir="/new/dir", volumes=["data:/ro:ro", "./api:/a", "/b", ".:/c", "./api:/d:ro"]),
        faults=crash("3s"),
        verify=sh("cat api/new api/log /trial/disks/app/own/log | wc -l"),
    )
    assert it.printed() == ["/srv/api select"] * 2
    errors = ["Read-only file system", "Invalid cross-device link"]
    assert [line.split(": ")[-1] for line in it.printed("other")] == ["2", *errors, "/new/dir", "/c/api/../it.json"]
    assert it.printed("verify") == ["4"]
    assert list(script.parent.iterdir()) == [script]


def test_the_config_of_the_image_and_the_keys_that_replace_it(it: Project) -> None:
    start = entry("usr/local/bin/start", b'#!/bin/sh\necho $(id -u) $(id -G) $PWD $HOME $A $B "$@"')
    config: Json = {"Entrypoint": ["start"], "Cmd": ["{name}"], "Env": ["A=1", "B=2"], "User": "db", "WorkingDir": "/w"}
    image = saved(it, tar(start), config=config)
    it.run(
        {"image": image},
        {"name": "b", "image": image, "run": ["{name}"], "env": {"B": "3"}, "run_as": "5:ssl", "workdir": "/tmp"},
        {"name": "c", "image": image, "entrypoint": ["echo", "only"]},
    )
    assert it.printed() + it.printed("b") + it.printed("c") == [
        "70 70 101 /w /data 1 2 {name}",
        "5 101 /tmp / 1 3 b",
        "only",
    ]
    assert "app runs: (the command of the image shop.tar)" in it.trial("check", "it.json")
    assert "its image has no user `pg`" in it.run({"image": image, "run_as": "pg"}, code=1)
    assert "no command `perl` on the `PATH` of its image" in it.run({"image": image, "entrypoint": ["perl"]}, code=1)


def test_an_entry_point_switches_the_user_and_its_files_survive_a_crash(it: Project) -> None:
    layer = tar(entry("data/", mode=0o700), entry("data/log", b"seed\n", 0o600))
    image = saved(it, layer, config={"StopSignal": "SIGUSR1"})
    server = "id -un >>/data/log; touch /etc/x; trap 'echo stops; exit' USR1; sleep 999 & wait"
    line = 'stat -c %U /data; chown -R db /data; echo x >>/etc/lives; exec su db -c "$SERVER"'
    it.run(
        sh(line, image=image, volumes=["data:/data"], env={"SERVER": server}),
        sh("sleep 5; cat /data/log /etc/lives; :", name="other", image=image, run_as="71", volumes=["data:/data"]),
        faults=crash("3s"),
        verify=sh("cd /trial/disks/app; cat data/log etc/lives"),
    )
    denied = "touch: /etc/x: Permission denied"
    assert it.printed() == ["root", denied, "db", denied, "stops"]
    assert [line.split(": ")[-1] for line in it.printed("other")] == ["Permission denied", "No such file or directory"]
    assert it.printed("verify") == ["seed", "db", "db", "x", "x"]
    assert it.trial("replay", "-q", "--at=2900ms", "--exec=app", "--", "cat", "/data/log") == "seed db"
    assert "no command `perl`" in it.trial("replay", "--at=2900ms", "--exec=app", "--", "perl", code=127)


def test_a_probe_runs_in_the_image_without_its_entry_point(it: Project) -> None:
    image = saved(it, config={"Entrypoint": ["sh", "-c", "sleep 2; echo up >state; sleep 99"], "WorkingDir": "/v"})
    both: Json = {"image": image, "volumes": ["v:/v"]}
    second: Json = {"name": "b", "entrypoint": ["cat", "state"], "after": ["app"], **both}
    it.run({"ready": {"run": ["cat", "state"]}, **both}, second)
    assert it.printed("b") == ["up"]


def test_layers_whiteouts_and_links_stay_inside_the_image(it: Project) -> None:
    (it.folder / "real").write_text("real")
    names = ["l/gone/a", "l/opaque/old", "l/opaque/sub/old", "l/kept", "l/hard => l/kept", "l/was-dir/a"]
    lower = tar(*(entry(name, b"" if "=>" in name else b"1") for name in names))
    names = ["l/.wh.gone", "l/opaque/sub/new", "l/opaque/.wh..wh..opq", "l/was-dir", "l/", f"out -> {it.folder}"]
    upper = tar(*map(entry, [*names, "out/new", "up -> ../../..", "up/l/top"]), entry("l/kept", b"2"))
    line = "cd /l; echo $(find . -type f | sort); echo $(cat hard kept); ls /out/; echo $(ls /up/dev/null /trial)"
    it.run(sh(line, image=saved(it, lower, upper)))
    files = "./hard ./kept ./opaque/sub/new ./top ./was-dir"
    assert it.printed() == [files, "12", "new", "/up/dev/null /trial: assertions.jsonl"]
    assert not (it.folder / "new").exists()


def test_every_form_of_an_image_gives_one_run(it: Project) -> None:
    image = Image(busybox(), Cmd=["sh", "-c", "ls -ilR /etc /usr; env; cat /proc/self/maps"])
    image.write_layout(it.folder / "layout", "a", "b")
    (it.folder / "shop.tar.gz").write_bytes(gzip.compress(image.archive(), 0))
    (it.folder / "shop.tar.xz").write_bytes(lzma.compress(image.archive(), preset=0))
    image.write_dir(it.folder / "dir")
    digests = set()
    forms = {"./layout:b": "../a", "shop.tar.gz:shop:1": "../bb", "shop.tar.xz": "../c", "./dir": "../d"}
    for name, cache in (forms | {sha256(image.config): "../a"}).items():
        it.variables["TRIAL_IMAGE_CACHE"] = cache
        it.run({"image": name})
        digests.add(it.digest())
        assert f'"image {name}": "{sha256(image.config)}"' in (it.saved / "scenario.json").read_text()
    assert len(digests) == 1
    assert "one of these tags: a, b" in it.run({"image": "./layout"}, code=2)


def test_a_replay_says_that_a_folder_has_changed(it: Project) -> None:
    (it.folder / "root").mkdir()
    shutil.copy("/bin/busybox", it.folder / "root/cat")
    (it.folder / "root/text").write_text("one")
    it.run({"image": "./root", "run": ["/cat", "text"]})
    assert it.printed() == ["one"]
    (it.folder / "root/text").write_text("two")
    assert "image ./root has changed" in it.trial("replay")


def test_a_program_in_an_image_gets_its_credentials(it: Project) -> None:
    topology = {"controllers": 1, "brokers": 1, "topics": [], "security": {"clients": {"protocol": "SSL"}}}
    image = saved(it, config={"Volumes": {"/tmp": {}}, "User": "db"})
    it.run(sh("head -1 {security}/ca.pem", image=image), topology=topology)
    assert it.printed() == ["-----BEGIN CERTIFICATE-----"]


def test_a_program_in_an_image_gets_the_authority_of_stubs(it: Project) -> None:
    program = sh("head -1 $SSL_CERT_FILE", name="app", image=saved(it))
    it.run(workload=[{"program": program}, {"http_stub": {"name": "pay", "https": True}}])
    assert it.printed() == ["-----BEGIN CERTIFICATE-----"]


@pytest.mark.parametrize("tool", ["docker", "podman", "skopeo"])
def test_a_name_is_saved_from_a_tool_once_and_never_pulled(it: Project, tool: str) -> None:
    image = Image(busybox(), Cmd=["echo", "hello"])
    (it.folder / "stored").write_bytes(image.archive())
    mocks = {
        "skopeo": f"""'inspect --config --raw containers-storage:localhost/shop:1') echo '{image.config.decode()}';;
            'copy containers-storage:localhost/shop:1 docker-archive:'*) /bin/mv stored "${{3#*:}}";;""",
        "docker": f"""'image inspect shop:1') echo '{json.dumps([{"Id": "sha256:12"}])}';;
            'image save -o '*' sha256:12') /bin/mv stored "$4";;""",
    }
    for name, cases in {"docker": "", tool: mocks.get(tool, mocks["docker"])}.items():
        script = f'#!/bin/sh\necho "$*" >>calls; case "$*" in {cases} *) echo No such image >&2; exit 1; esac'
        (it.folder / name).write_text(script)
        (it.folder / name).chmod(0o755)
    it.variables |= {"PATH": str(it.folder), "TRIAL_IMAGE_TOOL": ""}
    for _ in range(2):
        it.run({"image": "shop:1"})
        assert it.printed() == ["hello"]
    assert f"{tool}: No such image. Trial never pulls" in it.run({"image": "shop:2"}, code=2)
    assert "no name of an image" in it.run({"image": "--help"}, code=2)
    assert "pull" not in (it.folder / "calls").read_text().split()


def header(size: int, kind: bytes) -> bytes:
    it = tarfile.TarInfo("big")
    it.size, it.type = size, kind
    return it.tobuf(tarfile.GNU_FORMAT)


def test_a_bad_image_is_an_error(it: Project) -> None:
    good = tar(entry("a", b"content" * 1000))
    for archive, why in (
        (Image(tar(entry("../a"))).archive(), "layer 1: ../a: the path leads out of the image"),
        (Image(tar(entry(f"a => {it.folder}/it.json"))).archive(), "hard link is no file of the image"),
        (Image(tar(entry("a -> a"), entry("a/b"))).archive(), "its parent is no directory"),
        (Image(header(1 << 40, tarfile.REGTYPE)).archive(), "at most 32 GiB"),
        (Image(header(5 << 20, tarfile.XHDTYPE) + bytes(5 << 20)).archive(), "a header is too large"),
        (Image(good[:2000]).archive(), "the file is truncated"),
        (Image(good).archive().replace(b"content", b"changed"), "layer 1 does not match its digest"),
        (Image(good, architecture="arm64").archive(), "it is for linux/arm64"),
        (good, "make the archive with `docker save`"),
        (b"text" * 500, "no complete tar archive"),
        (bz2.compress(good), "expand it with `bunzip2`"),
    ):
        (it.folder / "bad.tar").write_bytes(archive)
        assert why in it.run({"image": "bad.tar"}, code=2)
    (it.folder / "bad.tar").write_bytes(bytes(range(256)) * 9)
    assert it.run({"image": "bad.tar"}, code=2).endswith("no complete tar archive")
    assert sorted(path.name for path in it.folder.glob("../cache/*/*")) == ["lock", "sources"]


def test_bad_volumes_are_errors(it: Project) -> None:
    text = it.run(sh(":", run_as="db", volumes=["a:b", "a:/b:z", "a/..:/c", "/c/", "/proc:/p", "a:/"]), code=2)
    for why in ("needs `image`", "no absolute", "no mode `z`", "cannot name", "two volumes", "real machine", "at `/`"):
        assert why in text
    assert "no `./a.sql` to mount" in it.run(sh(":", volumes=["./a.sql:/a.sql:ro"]), code=2)
    assert "the volume at /etc cannot be used: is a directory" in it.run(sh(":", volumes=["./it.json:/etc"]), code=1)
