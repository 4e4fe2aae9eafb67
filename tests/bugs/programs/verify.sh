#!/bin/sh
# verify.sh reader|relay|writer [once|ordered]: compares the journals and the topics.
set -eu
export LC_ALL=C
kind=$1 demand=${2:-} work=$(mktemp -d)

fail() {
  echo "FAIL $*"
  exit 1
}

# records TOPIC FORMAT: saves the committed records in $work/TOPIC.
records() {
  kcat -b "$BOOTSTRAP" -C -t "$1" -e -E -q -f "$2\n" >"$work/$1"
}

# A line of a journal without its final dot is torn.
noted() {
  [ ! -e "$2" ] || awk '$1 == verb && $3 == "." { print $2 }' "verb=$1" ./*.journal
}

# missing WANTED FOUND: saves the difference in $work/missing. Succeeds if there is one.
missing() {
  awk 'FILENAME == ARGV[1] { found[$0]; next } !($0 in found)' "$work/$2" "$work/$1" >"$work/missing"
  [ -s "$work/missing" ]
}

# Tells a gap from a partition that has stopped.
fail_for_orders() {
  skipped=$(awk -F/ 'FILENAME == ARGV[1] { if ($2 > last[$1]) last[$1] = $2; next } $2 < last[$1] { print; exit }' \
    "$work/$1" "$work/missing")
  [ -z "$skipped" ] || fail "orders are skipped: $skipped"
  fail "orders are left over: $(head -n 1 "$work/missing")"
}

check_duplicates() {
  [ "$demand" = once ] || return 0
  twice=$(awk 'seen[$0]++ { print; exit }' "$work/$1")
  [ -z "$twice" ] || fail "records are stored twice: $twice"
}

# A payment is SENDER/NUMBER. Only the first copy of an acknowledged one counts.
check_order() {
  [ "$demand" = ordered ] || return 0
  records payments %s/%p
  late=$(awk -F/ 'FILENAME == ARGV[1] { wanted[$0]; next } !(($1 "/" $2) in wanted) || seen[$0]++ { next }
    $2 < last[$1, $3] { print $1 "/" $2; exit } { last[$1, $3] = $2 }' "$work/acknowledged" "$work/payments")
  [ -z "$late" ] || fail "payments are out of order: $late"
}

case $kind in
reader)
  records orders %p/%o
  noted handled ./*.journal >"$work/handled"
  if missing orders handled; then fail_for_orders handled; fi
  again=$(awk '$3 != "." { next } $1 == "committed" { first[FILENAME, $2 "/0"] }
    $1 == "handled" && (FILENAME, $2) in first { print $2; exit }' ./*.journal)
  [ -z "$again" ] || fail "a committed partition starts over: $again"
  ;;
relay)
  records orders %p/%o
  records invoices %s
  if missing orders invoices; then
    # The open transaction of a dead instance hides later records until it times out.
    sleep 75
    records invoices %s
    if missing orders invoices; then fail_for_orders invoices; fi
  fi
  check_duplicates invoices
  ;;
writer)
  for journal in ./*.journal; do
    flock -w 120 "$journal" true || fail "a writer does not end: $journal"
  done
  noted acknowledged ./*.journal >"$work/acknowledged"
  [ -s "$work/acknowledged" ] || exit 0
  records payments %s
  if missing acknowledged payments; then fail "acknowledged payments are lost: $(head -n 1 "$work/missing")"; fi
  check_duplicates payments
  check_order
  ;;
*) fail "unknown kind of program: $kind" ;;
esac
