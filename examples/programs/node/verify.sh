#!/bin/sh
# Fails if an offset is missing in the file, whose lines are `PARTITION OFFSET`. The carrier ignores an order that it has.
sort -n -k1,1 -k2,2 "$1" | awk '
  $2 > next_of[$1] { if (!missing) gap = "orders-" $1 "@" (next_of[$1] + 0); missing += $2 - next_of[$1] }
  { next_of[$1] = $2 + 1 }
  END {
    if (!NR) print "FAIL no order is shipped"
    if (missing) print "FAIL " missing " orders are never shipped: " gap
  }'
