# shellcheck shell=sh
# Fails in the way that the first argument names. The second is an account.
set -eu
case $1 in
  twice) echo "FAIL account $2 was credited twice" ;;
  receipt) echo "FAILED: $2 has no receipt for payment 0/$$" ;;
  text-a) echo "error: orders are lost" ;;
  text-b) echo "error: orders are duplicated" ;;
  library) cat "accounts/$2" ;;
  unset) echo "$BALANCE" ;;
  *) echo "account $2 is unknown" ;;
esac
exit 1
