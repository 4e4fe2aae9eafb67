#!/bin/bash
# dbmate in place of its image: with its arguments, DATABASE_URL and DBMATE_*.
. "${RECIPE_FOLDER:-$(dirname "$0")}/common.sh"

install() {
  needs npm Node.js
  npm install --silent --ignore-scripts --no-audit --no-fund --prefix "$installed" "dbmate@${1:-2.36.0}"
}
use dbmate "$@"

# The package's own command would start Node.js first.
exec "$installed"/node_modules/@dbmate/linux-*/bin/dbmate "$@"
