# InfluxDB 1.6
# shellcheck shell=bash
debian 'influxdb=1.6.7~rc0-*'
