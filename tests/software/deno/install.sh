# Deno 2.8
# shellcheck shell=bash
conda deno=2.8.0
