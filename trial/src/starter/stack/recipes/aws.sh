#!/bin/bash
# The AWS CLI in place of its image: with its arguments and AWS_*.
. "${RECIPE_FOLDER:-$(dirname "$0")}/common.sh"

install() { from_conda "awscli=${1:-2}"; }
use aws "$@"

# Without a region, it would ask the metadata service of EC2.
export AWS_EC2_METADATA_DISABLED=true
exec "$installed/bin/python" -m awscli "$@"
