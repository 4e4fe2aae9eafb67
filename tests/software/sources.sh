# shellcheck shell=bash
# Installs packages into $PREFIX, for the file `install.sh` of an entry. No service of the system starts.
set -euo pipefail

# conda NAME=VERSION...: from conda-forge. It must come first, because it creates $PREFIX.
conda() { micromamba create --yes --prefix "$PREFIX" --override-channels --channel conda-forge "$@"; }

# pypi NAME==VERSION...: a virtual environment with these and confluent-kafka. The programs get its `python`.
pypi() {
  python3 -m venv --without-pip "$PREFIX/venv"
  python3 -m pip --python "$PREFIX/venv/bin/python" install --quiet --disable-pip-version-check \
    "$(grep ^confluent-kafka "$TESTS/programs/requirements.txt")" "$@"
}

# debian 'NAME=VERSION-*'...: unpacks these packages, and the dependencies that the system lacks.
# Debian removes old revisions, so the pattern leaves the revision open.
debian() (
  mkdir -p "$PREFIX/debs" && cd "$PREFIX/debs"
  apt-get install --simulate "$@" >/dev/null 2>&1 || apt-get update -qq
  mapfile -t missing < <(apt-get install --simulate --no-install-recommends "$@" | awk '$1 == "Inst" && $3 !~ /^\[/ { print $2 }')
  apt-get download -qq "$@" "${missing[@]}"
  for package in ./*.deb; do dpkg-deb --extract "$package" "$PREFIX"; done
  rm -r "$PREFIX/debs"
)
