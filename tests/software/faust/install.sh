# Faust 0.15 with aiokafka 0.12
# shellcheck shell=bash
pypi faust-streaming==0.15.6 aiokafka==0.15.0
