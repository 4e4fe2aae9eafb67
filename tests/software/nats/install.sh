# NATS 2.9 with JetStream
# shellcheck shell=bash
debian 'nats-server=2.9.10-*'
pypi nats-py==2.17.0
