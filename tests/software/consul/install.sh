# Consul 1.7, KV store on Raft
# shellcheck shell=bash
conda consul=1.7.3
