"""Runs programs with images and volumes, and builds tiny images of a static BusyBox."""

import gzip
import hashlib
import io
import json
import os
import re
import subprocess
import tarfile
from pathlib import Path

Json = dict[str, object]
Entry = tuple[tarfile.TarInfo, bytes]


class Project:
    """A scenario's folder. No tool of the machine is asked for an image."""

    def __init__(self, place: Path) -> None:
        self.folder = place / "project"
        self.folder.mkdir()
        self.saved = place / "out/latest"
        self.variables = {"TRIAL_IMAGE_TOOL": "none", "TRIAL_IMAGE_CACHE": str(place / "cache")}

    def trial(self, *words: str, code: int = 0) -> str:
        typed = [os.environ["TRIAL"], "--no-ci", "--out=../out", *words]
        env = os.environ | self.variables
        ended = subprocess.run(typed, cwd=self.folder, env=env, input="", capture_output=True, text=True, check=False)
        assert ended.returncode == code, ended.stdout + ended.stderr
        return " ".join((ended.stdout + ended.stderr).split())

    def write(self, *programs: Json, **more: object) -> None:
        scenario = {
            "version": 1,
            "name": "it",
            "topology": {"controllers": 1, "brokers": 1, "topics": []},
            "workload": [{"program": {"name": "app", **it}} for it in programs],
            "phases": {"chaos": "6s", "settle": "5s"},
            **more,
        }
        (self.folder / "it.json").write_text(json.dumps(scenario))

    def run(self, *programs: Json, code: int = 0, **more: object) -> str:
        self.write(*programs, **more)
        return self.trial("run", "it.json", code=code)

    def printed(self, name: str = "app") -> list[str]:
        return re.findall(r"^[^|*\n]*\| (.*)$", (self.saved / f"logs/{name}.log").read_text(), re.MULTILINE)

    def digest(self) -> str:
        return str(json.loads((self.saved / "result.json").read_text())["digest"])


def sh(line: str, **more: object) -> Json:
    return {"run": ["sh", "-c", line], **more}


def entry(name: str, content: bytes = b"", mode: int = 0o755, owner: int = 0) -> Entry:
    """`a/` is a directory, `a -> b` a symlink, and `a => b` a hard link."""
    it = tarfile.TarInfo(name)
    it.size, it.mode, it.uid, it.gid, it.mtime = len(content), mode, owner, owner, 1_600_000_000
    it.type = tarfile.DIRTYPE if name.endswith("/") else tarfile.REGTYPE
    for arrow, kind in ((" -> ", tarfile.SYMTYPE), (" => ", tarfile.LNKTYPE)):
        if arrow in name:
            (it.name, it.linkname), it.type = name.split(arrow), kind
    return it, content


def tar(*entries: Entry) -> bytes:
    file = io.BytesIO()
    with tarfile.open(fileobj=file, mode="w") as archive:
        for it, content in entries:
            archive.addfile(it, io.BytesIO(content))
    return file.getvalue()


def busybox() -> bytes:
    return tar(
        entry("usr/bin/busybox", Path("/bin/busybox").read_bytes()),
        entry("bin -> usr/bin"),
        *(entry(f"bin/{name} -> /bin/busybox") for name in ("sh", "echo", "cat")),
        entry("etc/passwd", b"root:x:0:0::/root:/bin/sh\ndb:x:70:70::/data:/bin/sh\n"),
        entry("etc/group", b"root:x:0:\ndb:x:70:\nssl:x:101:db\n"),
        entry("tmp/", mode=0o1777),
    )


def sha256(content: bytes) -> str:
    return "sha256:" + hashlib.sha256(content).hexdigest()


class Image:
    def __init__(self, *layers: bytes, architecture: str = "amd64", **config: object) -> None:
        self.layers = layers
        rootfs = {"type": "layers", "diff_ids": [sha256(it) for it in layers]}
        whole = {"os": "linux", "architecture": architecture, "config": config, "rootfs": rootfs}
        self.config = json.dumps(whole).encode()

    def archive(self) -> bytes:
        """As `docker save` writes it."""
        layers = {f"{nth}/layer.tar": it for nth, it in enumerate(self.layers)}
        manifest = [{"Config": "config.json", "RepoTags": ["shop:1"], "Layers": list(layers)}]
        files = {**layers, "config.json": self.config, "manifest.json": json.dumps(manifest).encode()}
        return tar(*(entry(name, it) for name, it in files.items()))

    def write_dir(self, folder: Path) -> None:
        """As `skopeo copy … dir:FOLDER` writes it."""
        folder.mkdir()
        for it in (self.config, *self.layers):
            (folder / sha256(it).removeprefix("sha256:")).write_bytes(it)
        manifest = {"config": {"digest": sha256(self.config)}, "layers": [{"digest": sha256(it)} for it in self.layers]}
        (folder / "manifest.json").write_text(json.dumps(manifest))
        (folder / "version").write_text("Directory Transport Version: 1.1\n")

    def write_layout(self, folder: Path, *tags: str) -> None:
        """With an index for two platforms."""

        def blob(content: bytes | Json) -> Json:
            data = content if isinstance(content, bytes) else json.dumps(content).encode()
            (folder / "blobs" / sha256(data).replace(":", "/")).write_bytes(data)
            return {"digest": sha256(data), "size": len(data)}

        (folder / "blobs/sha256").mkdir(parents=True)
        manifest = blob({"config": blob(self.config), "layers": [blob(gzip.compress(it, 0)) for it in self.layers]})
        both = {"arm64": blob({}), "amd64": manifest}.items()
        index = blob({"manifests": [{**it, "platform": {"os": "linux", "architecture": cpu}} for cpu, it in both]})
        tagged = [{**index, "annotations": {"org.opencontainers.image.ref.name": it}} for it in tags]
        (folder / "index.json").write_text(json.dumps({"manifests": tagged}))
        (folder / "oci-layout").write_text('{"imageLayoutVersion": "1.0.0"}')
