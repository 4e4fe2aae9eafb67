#!/bin/sh
# Fails unless the file has each offset of each partition once, as lines of `PARTITION OFFSET`.
sort -n -k1,1 -k2,2 "$1" | awk '
  $2 < next_of[$1] { if (!twice++) repeat = "orders-" $1 "@" $2 }
  $2 > next_of[$1] { if (!missing) gap = "orders-" $1 "@" (next_of[$1] + 0); missing += $2 - next_of[$1] }
  { next_of[$1] = $2 + 1 }
  END {
    if (!NR) print "FAIL no order is done"
    if (twice) print "FAIL " twice " orders are done twice: " repeat
    if (missing) print "FAIL " missing " orders are never done: " gap
  }'
