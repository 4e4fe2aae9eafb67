#!/bin/sh
# Writes before, during and after rsyslog's restart. The files do not appear in the order of their names.
mkdir -p logs
for part in west:1 east:21 west:41 north:61; do
  for order in $(seq "${part#*:}" $((${part#*:} + 19))); do
    echo "order $order" >>"logs/${part%:*}.log"
    sleep 0.1
  done
  sleep 4
done
