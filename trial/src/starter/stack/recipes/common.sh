# shellcheck shell=bash
# What the recipes with an installation of their own share. Each takes these arguments besides those of its image:
#
#   --install [VERSION]   installs its program into the folder `installed` beside it
#   --around COMMAND...   runs another command, which finds the image's commands on its PATH
set -e
shopt -s extglob
RECIPE_FOLDER=$(cd "${RECIPE_FOLDER:-$(dirname "$0")}" && pwd)
export RECIPE_FOLDER

# use NAME ARGUMENTS...: sets `installed` to the program's folder, which the recipe's function `install` fills.
use() {
  installed=$RECIPE_FOLDER/installed/$1
  if [ "$2" = --install ]; then
    rm -rf "$installed"
    mkdir -p "$installed"
    echo '*' >"$RECIPE_FOLDER/installed/.gitignore"
    install "${@:3}"
    touch "$installed/complete"
    echo "installed in $installed"
    exit
  fi
  enter "${@:2}"
  [ -e "$installed/complete" ] || fail "$1 is not installed. Type: bash ${RECIPE_FOLDER#/trial/work/}/$1.sh --install"
}

# enter ARGUMENTS...: goes to the container's working directory. The scenario mounts the image's commands in /recipe/bin.
enter() {
  [ -z "$RECIPE_WORKDIR" ] || cd "$RECIPE_WORKDIR"
  unset RECIPE_WORKDIR
  PATH=/recipe/bin:$PATH
  [ "$1" != --around ] || exec "${@:2}"
}

fail() {
  echo "$*" >&2
  exit 1
}

# needs COMMAND WHAT
needs() { command -v "$1" >/dev/null || fail "there is no \`$1\`: install $2"; }

# from_conda PACKAGE...
from_conda() {
  local tool
  tool=$(command -v micromamba || command -v mamba || command -v conda) || fail "install micromamba, mamba or conda"
  rmdir "$installed"
  "$tool" create --quiet --yes --prefix "$installed" --override-channels --channel conda-forge "$@"
  # The packages' bytecode is stale, and a run would compile it at each start. Some files are for other versions.
  [ ! -x "$installed/bin/python" ] || "$installed/bin/python" -W ignore -m compileall -qq "$installed/lib" || true
}

# from_maven FOLDER GROUP:NAME:VERSION...: these jars and their dependencies. With `:alone`, a jar comes without them.
from_maven() {
  local jar group name version alone
  needs mvn "Maven, and Java 17 or newer"
  {
    echo '<project><modelVersion>4.0.0</modelVersion><groupId>trial</groupId><artifactId>recipe</artifactId>'
    echo '<version>1</version><packaging>pom</packaging><dependencies>'
    for jar in "${@:2}"; do
      IFS=: read -r group name version alone <<<"$jar"
      echo "<dependency><groupId>$group</groupId><artifactId>$name</artifactId><version>$version</version>"
      [ -z "$alone" ] || echo '<exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>'
      echo '</dependency>'
    done
    echo '</dependencies></project>'
  } >"$installed/pom.xml"
  MAVEN_OPTS="-XX:TieredStopAtLevel=1 $MAVEN_OPTS" mvn --quiet --batch-mode --file "$installed/pom.xml" \
    dependency:copy-dependencies -DincludeScope=runtime "-DoutputDirectory=$installed/$1"
  # An IDE would take it for a module of the project.
  rm "$installed/pom.xml"
}
