#!/bin/sh
# A correct program with kcat: it sends 100 numbers, and reads them back in a group.
set -e
for number in $(seq 100); do echo "$number:$number"; sleep 0.1; done |
  kcat -b "$BOOTSTRAP" -P -t numbers -K : -X enable.idempotence=true
[ "$(kcat -b "$BOOTSTRAP" -G readers -X auto.offset.reset=earliest -q -c 100 numbers | sort -u | wc -l)" = 100 ]
touch done
