# shellcheck shell=sh
# A program with a bug, for the tests below deploy/: a crash in the middle of a write leaves an empty file.
[ -e count ] || echo 0 >count
read -r count <count || echo "FAIL the count is lost"
while :; do
  count=$((count + 1))
  { sleep 0.5; echo "$count"; } >count
done
