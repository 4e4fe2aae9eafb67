#!/bin/sh
# A correct program with kcat: it sends 100 numbers, and reads them in a group meanwhile.
# Without -E, kcat ends as soon as it has no connection to any broker.
set -e
kcat -E -b "$BOOTSTRAP" -G readers -X auto.offset.reset=earliest -q -u -f '%p %o %s\n' numbers >read &
for number in $(seq 100); do echo "$number:$number"; sleep 0.15; done |
  kcat -E -b "$BOOTSTRAP" -P -t numbers -K : -X enable.idempotence=true
until [ "$(cut -d ' ' -f 3 read | sort -u | wc -l)" = 100 ]; do sleep 2; done
kill $! && wait $!
touch done
