#!/bin/sh
# Judges the file `read`, in which a client has written the partition, offset and value of each record that it got.
# All 100 numbers must be there. With the word `once`, each has one offset, and they rise in each partition.
# A library that pauses between its attempts seems to be at rest. It gets two more minutes.
for _ in $(seq 24); do [ -f done ] || sleep 5; done
[ -f done ] || echo "FAIL the client has not come to its end"
sort -u -k1,1n -k2,2n -k3,3n read | awk -v once="$1" '
  $1 == partition && $2 == offset { print "FAIL numbers-" $1 " @" $2 " was read as " value " and as " $3 }
  once && seen[$3] { print "FAIL the number " $3 " is in the log twice" }
  once && !seen[$3] && $1 == partition && $3 < value { print "FAIL the number " $3 " comes after " value }
  !seen[$3]++ { count++ }
  { partition = $1; offset = $2; value = $3 }
  END { if (count != 100) print "FAIL only " count + 0 " of 100 numbers were read" }
' partition=-1
