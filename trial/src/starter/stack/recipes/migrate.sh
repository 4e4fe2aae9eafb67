#!/bin/bash
# golang-migrate in place of its image, for PostgreSQL, MySQL and MariaDB: with its arguments.
. "${RECIPE_FOLDER:-$(dirname "$0")}/common.sh"

install() {
  needs go Go
  GOBIN=$installed CGO_ENABLED=0 go install -tags 'postgres mysql' "github.com/golang-migrate/migrate/v4/cmd/migrate@${1:-v4.20.1}"
}
use migrate "$@"

exec "$installed/migrate" "$@"
