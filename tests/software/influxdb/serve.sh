#!/bin/sh
# This version does not sync its series files, so the scenario has no power loss.
# Debian and upstream name the switch for usage reports differently.
export INFLUXDB_REPORTING_ENABLED=false INFLUXDB_REPORTING_DISABLED=true INFLUXDB_MONITOR_STORE_ENABLED=false
export INFLUXDB_META_DIR="$HOME/meta" INFLUXDB_DATA_DIR="$HOME/data" INFLUXDB_DATA_WAL_DIR="$HOME/wal"
export INFLUXDB_HTTP_BIND_ADDRESS="$LISTEN:8086" INFLUXDB_HTTP_LOG_ENABLED=false
exec influxd run -config /dev/null
