#!/bin/bash
# MinIO and its client `mc` in place of their images: with their arguments, MINIO_*, MC_HOST_*, and Bitnami's
# MINIO_DEFAULT_BUCKETS. The server has no console.
. "${RECIPE_FOLDER:-$(dirname "$0")}/common.sh"

install() { from_conda "minio-server=${1:-2025.01.20.14.49.07}" minio-client=2025.08.13.08.35.41; }
use minio "$@"

# Bitnami's image has no arguments.
if [ $# = 0 ] && [ "${0##*/}" != mc ]; then
  export MINIO_ROOT_USER=${MINIO_ROOT_USER:-${MINIO_ACCESS_KEY:-minio}}
  export MINIO_ROOT_PASSWORD=${MINIO_ROOT_PASSWORD:-${MINIO_SECRET_KEY:-miniosecret}}
  set -- server --address ":${MINIO_API_PORT_NUMBER:-9000}" /bitnami/minio/data
fi
arguments=()
while [[ $1 = @(-q|--quiet|--insecure|--json|--no-color|--debug|--anonymous) ]]; do
  arguments+=("$1")
  shift
done

if [ "$1" != server ]; then
  # Older images have these commands under other names.
  case "$1 $2 $3" in
    'config host add') set -- alias set "${@:4}" ;;
    'config host '*) set -- alias "${@:3}" ;;
    'policy download '* | 'policy upload '* | 'policy public '* | 'policy none '*) set -- anonymous set "${@:2}" ;;
    'policy '*) set -- anonymous "${@:2}" ;;
  esac
  exec "$installed/bin/mc" "${arguments[@]}" "$@"
fi

# All drives are on one disk here, which MinIO accepts only for tests.
export MINIO_BROWSER=off MINIO_UPDATE=off MINIO_CI_CD=on
IFS=',; ' read -ra buckets <<<"$MINIO_DEFAULT_BUCKETS"
previous=
for word; do
  if [[ $word = ?(.)/* && $previous != @(-S|--certs-dir|-C|--config-dir|--config) ]]; then
    # A folder in a drive is a bucket: `mkdir /data/orders && minio server /data`.
    for bucket in "$word"/*/ "${buckets[@]%%:*}"; do
      [[ $bucket = *'*/' ]] || mkdir -p ~/"data/$word/$(basename "$bucket")"
    done
    word=$HOME/data/${word#/}
  fi
  arguments+=("$word")
  previous=$word
done

if [[ $MINIO_DEFAULT_BUCKETS = *:* ]]; then
  mc() { "$installed/bin/mc" --quiet "$@"; }
  {
    until mc alias set local "http://localhost:${MINIO_API_PORT_NUMBER:-9000}" "$MINIO_ROOT_USER" "$MINIO_ROOT_PASSWORD"; do sleep 0.5; done
    for bucket in "${buckets[@]}"; do
      [[ $bucket != *:* ]] || mc anonymous set "${bucket#*:}" "local/${bucket%%:*}"
    done
  } &
fi
exec "$installed/bin/minio" "${arguments[@]}"
