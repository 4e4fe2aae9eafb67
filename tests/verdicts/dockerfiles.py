"""What Buildah makes of the Dockerfiles in `dockerfiles/`. Run this file to record it again; that needs `buildah`."""

import json
import subprocess
import tempfile
from pathlib import Path
from typing import Any

FOLDER = Path(__file__).with_suffix("")
RECORDED = FOLDER / "expected.json"
# Each file of the context has its own path as its text.
CONTEXT = {
    path: path
    for path in (
        "shared/names.txt",
        "worker/main.txt",
        "worker/lib/own.txt",
        "worker/config/active.txt",
        "overrides/main.txt",
        "overrides/lib/further.txt",
        "config/prod.txt",
        "config/dev.txt",
    )
}


def built(dockerfile: Path, place: Path) -> dict[str, Any]:
    def buildah(*words: str) -> str:
        storage = ["--root", str(place / "root"), "--runroot", str(place / "run"), "--storage-driver", "vfs"]
        return subprocess.run(["buildah", *storage, *words], check=True, stdout=subprocess.PIPE, text=True).stdout

    for path, text in CONTEXT.items():
        (place / "context" / path).parent.mkdir(parents=True, exist_ok=True)
        (place / "context" / path).write_text(text)
    policy = place / "policy.json"
    policy.write_text('{"default": [{"type": "insecureAcceptAnything"}]}')
    local = ["--pull-never", "--signature-policy", str(policy)]
    options = ["--format=docker", "--build-arg=GIVEN=given", "--tag=case", f"--file={dockerfile}"]
    buildah("build", *local, *options, str(place / "context"))
    config = json.loads(buildah("inspect", "--type=image", "case"))["Docker"]["config"]
    root = Path(buildah("mount", buildah("from", *local, "case").strip()).strip())
    return {
        "env": dict(it.split("=", 1) for it in config["Env"] if not it.startswith("PATH=")),
        "command": (config["Entrypoint"] or []) + (config["Cmd"] or []),
        "workdir": config["WorkingDir"] or "/",
        "stop_signal": config.get("StopSignal"),
        "files": {f"/{it.relative_to(root)}": it.read_text() for it in root.rglob("*") if it.is_file()},
    }


def answers() -> dict[str, Any]:
    with tempfile.TemporaryDirectory() as place:
        return {it.stem: built(it, Path(place) / it.stem) for it in sorted(FOLDER.glob("*.Dockerfile"))}


if __name__ == "__main__":
    RECORDED.write_text(json.dumps(answers(), indent=1, sort_keys=True) + "\n")
