#!/bin/bash
# The local curl in place of its image: with its arguments.
. "${RECIPE_FOLDER:-$(dirname "$0")}/common.sh"
enter "$@"

exec curl "$@"
