#!/bin/bash
# The AWS CLI in place of its image: with its arguments and AWS_*.
. "${RECIPE_FOLDER:-$(dirname "$0")}/common.sh"

install() { from_conda "awscli=${1:-2}"; }
use aws "$@"

exec "$installed/bin/python" -m awscli "$@"
