#!/bin/bash
# A local PostgreSQL in place of its image: with POSTGRES_*, /docker-entrypoint-initdb.d and the server's arguments.
set -e
if ! command -v initdb >/dev/null; then
  for folder in /usr/pgsql-*/bin /usr/lib/postgresql/*/bin "/usr/lib/postgresql/$IMAGE_VERSION/bin"; do
    [ ! -x "$folder/initdb" ] || PATH=$folder:$PATH
  done
fi
[ "$1" != --is-ready ] || exec pg_isready --host 127.0.0.1 --username "${POSTGRES_USER:-postgres}" --dbname postgres --port "$2"
for file in POSTGRES_{USER,PASSWORD,DB}_FILE; do
  [ -z "${!file}" ] || export "${file%_FILE}=$(<"${!file}")"
done
export POSTGRES_USER=${POSTGRES_USER:-postgres}
export POSTGRES_DB=${POSTGRES_DB:-$POSTGRES_USER}
mkdir -p /run/postgresql
options=(-c "unix_socket_directories=/run/postgresql,/tmp")

# The data gets its name when it is complete, so a crash leaves no half of it.
[ -d ~/data ] || (
  export PGDATA=~/new PGUSER=$POSTGRES_USER PGHOST=/tmp
  rm -rf ~/new
  printf '%s\n' "$POSTGRES_PASSWORD" >/run/password
  eval "initdb --username \"\$PGUSER\" --auth trust --no-sync --wal-segsize 1 ${POSTGRES_PASSWORD:+--pwfile /run/password} $POSTGRES_INITDB_ARGS" >/dev/null
  # These make a start, a recovery and idle time cheap. None changes what a commit promises, and your arguments win.
  printf '%s\n' shared_buffers=16MB bgwriter_delay=10s autovacuum=off jit=off >>~/new/postgresql.conf
  [ "$(<~/new/PG_VERSION)" -lt 14 ] || echo recovery_init_sync_method=syncfs >>~/new/postgresql.conf
  method=${POSTGRES_PASSWORD:+md5}
  echo "host all all all ${POSTGRES_HOST_AUTH_METHOD:-${method:-trust}}" >>~/new/pg_hba.conf
  # Before PostgreSQL 15, every user may create tables.
  if [[ $IMAGE_VERSION =~ ^(9|1[0-4])$ ]]; then
    for database in template1 postgres; do
      postgres --single -F -c exit_on_error=on "$database" >/dev/null <<<'GRANT CREATE ON SCHEMA public TO PUBLIC'
    done
  fi
  if [ "$POSTGRES_DB" != postgres ]; then
    [ "$(<~/new/PG_VERSION)" -lt 15 ] || strategy='STRATEGY FILE_COPY'
    postgres --single -F -c exit_on_error=on postgres >/dev/null <<<"CREATE DATABASE \"${POSTGRES_DB//\"/\"\"}\" $strategy"
  fi
  if compgen -G '/docker-entrypoint-initdb.d/*' >/dev/null; then
    pg_ctl --silent --wait --options "$(printf '%q ' "${options[@]}" "$@" -F -h '' -p "${PGPORT:-5432}")" start
    sql() { psql --quiet --no-psqlrc --set ON_ERROR_STOP=1 --dbname "$POSTGRES_DB" "$@"; }
    for file in /docker-entrypoint-initdb.d/*; do
      case $file in
        *.sh) bash -e "$file" ;;
        *.sql) sql --file "$file" ;;
        *.sql.gz) gzip -dc "$file" | sql ;;
        *.sql.xz) xz -dc "$file" | sql ;;
        *.sql.zst) zstd -dc "$file" | sql ;;
      esac
    done
    pg_ctl --silent --wait stop
  fi
  sync
  mv ~/new ~/data
  sync
)
# After a restart another process may have the id in these files.
rm -f ~/data/postmaster.pid {/tmp,/run/postgresql}/.s.PGSQL.*
exec postgres -D ~/data -h '*' "${options[@]}" "$@"
