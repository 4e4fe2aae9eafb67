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
# Debezium's image is set up for logical decoding, and Bitnami's has a variable for that.
[ "$IMAGE_OWNER" != debezium ] || options+=(-c wal_level=logical -c max_wal_senders=4 -c max_replication_slots=4)
[ -z "$POSTGRESQL_WAL_LEVEL" ] || options+=(-c "wal_level=$POSTGRESQL_WAL_LEVEL")
eval "initdb_options=($POSTGRES_INITDB_ARGS)"
settings="$(command -v initdb || true) $IMAGE_VERSION ${initdb_options[*]} $TZ $LANG"
for name in "${!LC_@}"; do settings+=" $name=${!name}"; done

single() { postgres --single -F -D ~/new -c exit_on_error=on -c log_min_error_statement=panic "$1" >/dev/null; }

# The costly part of a first start. It depends only on `settings`: the user and the database get their names later.
initialise() {
  echo unset >/run/password
  initdb --pgdata ~/new --username postgres --auth trust --no-sync --wal-segsize 1 --pwfile /run/password "${initdb_options[@]}" >/dev/null
  # These make a start, a recovery and idle time cheap. None changes what a commit promises, and your arguments win.
  printf '%s\n' shared_buffers=16MB bgwriter_delay=10s autovacuum=off jit=off >>~/new/postgresql.conf
  [ "$(<~/new/PG_VERSION)" -lt 14 ] || echo recovery_init_sync_method=syncfs >>~/new/postgresql.conf
  # Before PostgreSQL 15, every user may create tables.
  if [[ $IMAGE_VERSION =~ ^(9|1[0-4])$ ]]; then
    for database in template1 postgres; do single "$database" <<<'GRANT CREATE ON SCHEMA public TO PUBLIC'; done
  fi
  [ "$(<~/new/PG_VERSION)" -lt 15 ] || strategy='STRATEGY FILE_COPY'
  single postgres <<<"CREATE DATABASE unnamed $strategy"
}

quoted() { echo "$1${2//$1/$1$1}$1"; }

names() {
  local password=NULL
  [ -z "$POSTGRES_PASSWORD" ] || password=$(quoted "'" "${POSTGRES_PASSWORD%%$'\n'*}")
  # ALTER ROLE cannot rename the user of the session.
  echo "UPDATE pg_authid SET rolname = $(quoted "'" "$POSTGRES_USER") WHERE rolname = 'postgres'"
  echo "ALTER ROLE $(quoted '"' "$POSTGRES_USER") PASSWORD $password"
  case $POSTGRES_DB in
    postgres) echo 'DROP DATABASE unnamed' ;;
    unnamed) ;;
    *) echo "ALTER DATABASE unnamed RENAME TO $(quoted '"' "$POSTGRES_DB")" ;;
  esac
}

# The scenario's `prepare` does that part before the run, and Trial caches its files.
if [ -n "$TRIAL_PREPARE" ]; then
  initialise
  echo "$settings" >~/settings
  exec mv ~/new ~/prepared
fi

# The data gets its name when it is complete, so a crash leaves no half of it.
[ -d ~/data ] || (
  export PGDATA=~/new PGUSER=$POSTGRES_USER PGHOST=/tmp
  rm -rf ~/new
  if [ -d ~/prepared ] && [ "$(<~/settings)" = "$settings" ]; then
    mv ~/prepared ~/new
    sync
  else
    initialise
  fi
  single postgres <<<"$(names)"
  method=${POSTGRES_PASSWORD:+md5}
  echo "host all all all ${POSTGRES_HOST_AUTH_METHOD:-${method:-trust}}" >>~/new/pg_hba.conf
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
# Newer servers load only the listed output plugins.
if [ "$IMAGE_OWNER" = debezium ] && grep --quiet output_plugin_libraries ~/data/postgresql.conf; then
  options+=(-c "output_plugin_libraries=pgoutput,test_decoding,decoderbufs")
fi
# After a restart another process may have the id in these files.
rm -f ~/data/postmaster.pid {/tmp,/run/postgresql}/.s.PGSQL.*
exec postgres -D ~/data -h '*' "${options[@]}" "$@"
