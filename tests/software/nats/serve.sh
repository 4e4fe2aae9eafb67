#!/bin/sh
# JetStream acknowledges before it syncs, so the scenario has no power loss.
exec nats-server --addr "$LISTEN" --jetstream --store_dir "$HOME/data"
