"""How pip builds the package: the simulator for browsers first, then the rest by maturin.

TRIAL_SIMULATOR names a simulator that is built already. With `none` the package has none.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
from pathlib import Path
from typing import Any

import maturin
from maturin import get_requires_for_build_wheel, prepare_metadata_for_build_wheel

__all__ = ["build_sdist", "build_wheel", "get_requires_for_build_wheel", "prepare_metadata_for_build_wheel"]

TARGET = "wasm32-unknown-unknown"
PACKED = Path(__file__).parent / "data/data/share/kafka-trial/trial-simulator.wasm"


def simulator() -> Path:
    """Builds the simulator, and returns its file."""
    build = ["cargo", "build", "--locked", "--profile", "browser", "--target", TARGET, "-p", "trial-web"]
    try:
        # Without rustup, the target may be there all the same.
        if shutil.which("rustup"):
            subprocess.run(["rustup", "target", "add", TARGET], check=True)
        subprocess.run(build, check=True)
        facts = subprocess.check_output(["cargo", "metadata", "--no-deps", "--format-version", "1"])
    except (OSError, subprocess.CalledProcessError) as error:
        raise SystemExit(
            f"the simulator for browsers cannot be built: {error}\n"
            f"It needs Rust 1.100 or newer with the target {TARGET}. TRIAL_SIMULATOR=none leaves it out."
        ) from None
    return Path(json.loads(facts)["target_directory"]) / TARGET / "browser/trial_web.wasm"


def build_wheel(
    wheel_directory: str, config_settings: dict[str, Any] | None = None, metadata_directory: str | None = None
) -> str:
    given = os.environ.get("TRIAL_SIMULATOR")
    try:
        if given != "none":
            PACKED.parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(given or simulator(), PACKED)
        return str(maturin.build_wheel(wheel_directory, config_settings, metadata_directory))
    finally:
        PACKED.unlink(missing_ok=True)


def build_sdist(sdist_directory: str, config_settings: dict[str, Any] | None = None) -> str:
    raise SystemExit("the package is built from a clone, and has no source archive: `pip wheel .` makes its wheel")
