#!/bin/sh
set -- --no-defaults --datadir="$HOME/data" --innodb-buffer-pool-size=32M --innodb-redo-log-capacity=8M
[ -d "$HOME/data" ] || mysqld "$@" --initialize-insecure --init-file="$PWD/schema.sql"
exec mysqld "$@" --bind-address="$LISTEN" --socket="$HOME/mysql.sock" --mysqlx=OFF
