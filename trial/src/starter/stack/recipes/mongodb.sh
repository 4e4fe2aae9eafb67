#!/bin/bash
# A local MongoDB in place of its image: with MONGO_INITDB_*, /docker-entrypoint-initdb.d and the server's arguments.
set -e
export LC_ALL=C
for file in MONGO_INITDB_ROOT_{USERNAME,PASSWORD}_FILE; do
  [ -z "${!file}" ] || export "${file%_FILE}=$(<"${!file}")"
done

# The server is often installed without a shell. So the first user is created by a message in BSON, written here in hex.
int32() { printf '%02x%02x0000' $(($1 & 255)) $(($1 >> 8)); }
text() { printf '%s\0' "$1" | od -An -v -tx1 | tr -d ' \n'; }
field() { echo "02$(text "$1")$(int32 $((${#2} + 1)))$(text "$2")"; }
document() { echo "$(int32 $((${#1} / 2 + 5)))${1}00"; }
create_root() {
  local body length message at
  body=$(field createUser "$1")$(field pwd "$2")04$(text roles)$(document "$(field 0 root)")$(field "\$db" admin)
  # The ids of request and response, OP_MSG, no flags, and a section with one document.
  body=$(int32 1)$(int32 0)$(int32 2013)$(int32 0)00$(document "$body")
  body=$(int32 $((${#body} / 2 + 4)))$body
  for ((at = 0; at < ${#body}; at += 2)); do message+="\\x${body:at:2}"; done
  printf '%b' "$message" >&3
  length=$(head -c 4 <&3 | od -An -tu4)
  head -c $((length - 4)) <&3 | tr -c '[:print:]' ' ' >/run/response
  ! grep errmsg /run/response
} 3<>/dev/tcp/127.0.0.1/27017

options=(--setParameter diagnosticDataCollectionEnabled=false --nounixsocket)
# The data gets its name when it is complete, so a crash leaves no half of it.
[ -d ~/data ] || (
  rm -rf ~/new
  mkdir ~/new
  if [ -n "$MONGO_INITDB_ROOT_USERNAME" ] || compgen -G '/docker-entrypoint-initdb.d/*' >/dev/null; then
    mongod "${options[@]}" --dbpath ~/new --bind_ip 127.0.0.1 --quiet &
    until (: </dev/tcp/127.0.0.1/27017) 2>/dev/null; do
      kill -0 $!
      sleep 0.2
    done
    [ -z "$MONGO_INITDB_ROOT_USERNAME" ] || create_root "$MONGO_INITDB_ROOT_USERNAME" "$MONGO_INITDB_ROOT_PASSWORD"
    for file in /docker-entrypoint-initdb.d/*; do
      case $file in
        *.sh) bash -e "$file" ;;
        *.js) "$(command -v mongosh || command -v mongo || echo mongosh)" --quiet "${MONGO_INITDB_DATABASE:-test}" "$file" ;;
      esac
    done
    kill $!
    wait $!
  fi
  sync
  mv ~/new ~/data
  sync
)
# The server rejects an option that is given twice.
[[ $* = *--bind_ip* ]] || options+=(--bind_ip_all)
[[ $* = *--quiet* ]] || options+=(--quiet)
[[ $* = *--auth* || $* = *--noauth* || -z $MONGO_INITDB_ROOT_USERNAME ]] || options+=(--auth)
while [ $# -gt 0 ]; do
  case $1 in
    --dbpath) shift ;;
    --dbpath=*) ;;
    *) options+=("$1") ;;
  esac
  shift
done
exec mongod "${options[@]}" --dbpath ~/data
