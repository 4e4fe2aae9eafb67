#!/bin/bash
# A local MySQL or MariaDB in place of its image: with MYSQL_* or MARIADB_*, /docker-entrypoint-initdb.d, /etc/mysql/conf.d
# and the server's arguments.
set -e
PATH=$PATH:/usr/sbin:/usr/libexec
server=$(command -v mysqld || command -v mariadbd || echo mysqld)
[ "$IMAGE_NAME" != mariadb ] || server=$(command -v mariadbd || echo "$server")
for name in ROOT_PASSWORD DATABASE USER PASSWORD; do
  for variable in {MYSQL,MARIADB}_$name; do
    file=${variable}_FILE
    [ -z "${!variable}" ] || export "MYSQL_$name=${!variable}"
    [ -z "${!file}" ] || export "MYSQL_$name=$(<"${!file}")"
  done
done
export MYSQL_UNIX_PORT=/run/mysqld/mysqld.sock
rm -rf /run/mysqld
mkdir /run/mysqld
# Small buffers and logs make the start cheap. The simulated kernel has no asynchronous I/O.
printf '%s\n' '[mysqld]' "socket=$MYSQL_UNIX_PORT" pid-file=/run/mysqld/pid skip-name-resolve innodb-use-native-aio=0 \
  innodb-buffer-pool-size=32M >/run/my.cnf
if [[ $(realpath "$server") = *mariadb* ]]; then
  is_mariadb=1
  printf '%s\n' innodb-log-file-size=8M character-set-server=utf8mb4 >>/run/my.cnf
else
  printf '%s\n' innodb-redo-log-capacity=8M loose-mysqlx=OFF >>/run/my.cnf
fi
[ ! -d /etc/mysql/conf.d ] || echo '!includedir /etc/mysql/conf.d' >>/run/my.cnf
# Only some versions know these two options.
set -- "${@/#--default[-_]authentication/--loose-default-authentication}"
set -- --defaults-file=/run/my.cnf "${@/#--mysql[-_]native/--loose-mysql-native}"

quoted() {
  local text=${1//\\/\\\\}
  echo "'${text//\'/\'\'}'"
}

accounts() {
  local database="\`${MYSQL_DATABASE//\`/\`\`}\`"
  [ -z "$is_mariadb" ] || echo "FLUSH PRIVILEGES;"
  echo "ALTER USER root@localhost IDENTIFIED BY $(quoted "$MYSQL_ROOT_PASSWORD");"
  echo "DROP USER IF EXISTS root@'127.0.0.1', root@'::1';"
  echo "CREATE USER root@'%' IDENTIFIED BY $(quoted "$MYSQL_ROOT_PASSWORD");"
  echo "GRANT ALL ON *.* TO root@'%' WITH GRANT OPTION;"
  [ -z "$MYSQL_DATABASE" ] || echo "CREATE DATABASE IF NOT EXISTS $database;"
  if [ "${MYSQL_USER:-root}" != root ]; then
    echo "CREATE USER $(quoted "$MYSQL_USER")@'%' IDENTIFIED BY $(quoted "$MYSQL_PASSWORD");"
    [ -z "$MYSQL_DATABASE" ] || echo "GRANT ALL ON $database.* TO $(quoted "$MYSQL_USER")@'%';"
  fi
}

# The costly part of a first start. It depends only on `settings`: the accounts come later.
initialise() {
  if [ -n "$is_mariadb" ]; then
    mariadb-install-db "$@" --datadir="$HOME/new" --auth-root-authentication-method=normal --skip-test-db --skip-name-resolve >/dev/null
  else
    "$server" "$@" --datadir="$HOME/new" --initialize-insecure
    # Each server draws its own UUID.
    rm ~/new/auto.cnf
  fi
}
settings() { echo "$server $*" && { cat /etc/mysql/conf.d/* 2>/dev/null || true; }; }

# The scenario's `prepare` does that part before the run, and Trial caches its files.
if [ -n "$TRIAL_PREPARE" ]; then
  initialise "$@"
  settings "$@" >~/settings
  exec mv ~/new ~/prepared
fi

# The data gets its name when it is complete, so a crash leaves no half of it.
[ -d ~/data ] || (
  rm -rf ~/new
  if [ -d ~/prepared ] && [ "$(<~/settings)" = "$(settings "$@")" ]; then
    mv ~/prepared ~/new
    sync
  else
    initialise "$@"
  fi
  accounts >/run/accounts.sql
  if [ -n "$is_mariadb" ]; then
    "$server" "$@" --datadir="$HOME/new" --bootstrap </run/accounts.sql
  else
    echo 'SHUTDOWN;' >>/run/accounts.sql
    "$server" "$@" --datadir="$HOME/new" --skip-networking --init-file=/run/accounts.sql
  fi
  if compgen -G '/docker-entrypoint-initdb.d/*' >/dev/null; then
    client=$(command -v mysql || command -v mariadb || echo mysql)
    sql() { MYSQL_PWD=$MYSQL_ROOT_PASSWORD "$client" --no-defaults --host=localhost --user=root ${MYSQL_DATABASE:+"$MYSQL_DATABASE"}; }
    "$server" "$@" --datadir="$HOME/new" --skip-networking &
    until [ -S "$MYSQL_UNIX_PORT" ]; do
      kill -0 $!
      sleep 0.2
    done
    for file in /docker-entrypoint-initdb.d/*; do
      case $file in
        *.sh) bash -e "$file" ;;
        *.sql) sql <"$file" ;;
        *.sql.gz) gzip -dc "$file" | sql ;;
        *.sql.xz) xz -dc "$file" | sql ;;
        *.sql.zst) zstd -dc "$file" | sql ;;
      esac
    done
    kill $!
    wait $!
  fi
  sync
  mv ~/new ~/data
  sync
)
exec "$server" "$@" --datadir="$HOME/data"
