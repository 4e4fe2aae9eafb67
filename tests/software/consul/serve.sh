#!/bin/sh
# Consul does not sync a node ID that it generates.
exec consul agent -server -bootstrap-expect 1 -data-dir "$HOME/data" -bind 127.0.0.1 -client "$LISTEN" \
  -node-id 00000000-0000-4000-8000-000000000001 -hcl 'disable_update_check = true' -hcl 'performance { raft_multiplier = 1 }'
