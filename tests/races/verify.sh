#!/bin/sh
# Fails if the journal of one process shows one of the races in the arguments. A fault may have torn a line.
#
#   order   a customer's older order is written after the newer one
#   twice   a customer is welcomed twice: a write lies between the check and the act
#   lost    an invoice number is used twice: no system call lies between its read and its write
awk -v races="$*" '
  function found(race) { if (index(races, race)) { print "FAIL race: " race; exit 1 } }
  /^latest [0-9]+ [0-9]+ \.$/ { if ($3 < latest[FILENAME, $2]) found("order"); latest[FILENAME, $2] = $3 }
  /^welcome [0-9]+ \.$/ && seen[FILENAME, $0]++ { found("twice") }
  /^invoice [0-9]+ \.$/ && seen[FILENAME, $0]++ { found("lost") }
' journal-*
