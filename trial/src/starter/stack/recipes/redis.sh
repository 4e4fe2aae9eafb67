#!/bin/bash
# A local Redis or Valkey in place of its image: with the server's arguments and REDIS_ARGS. As in the image, a crash loses
# the changes since the last snapshot, unless the arguments have `--appendonly yes`.
set -e
server=$(command -v redis-server || command -v valkey-server || echo redis-server)
# The file of settings must come first.
file=()
if [[ $1 = [!-]* ]]; then
  file=("$1")
  shift
fi
read -ra more <<<"$REDIS_ARGS"
mkdir -p ~/data
exec "$server" "${file[@]}" --protected-mode no ${REQUIREPASS:+--requirepass "$REQUIREPASS"} "${more[@]}" "$@" --dir ~/data
