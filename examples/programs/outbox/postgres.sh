#!/bin/sh
# Debian's PostgreSQL with an empty database. Its files lie in the working directory, and survive a crash.
set -e
PATH=$(echo /usr/lib/postgresql/*/bin):$PATH
if [ ! -d database ]; then
  rm -rf new-database
  initdb --pgdata new-database --username shop --auth trust --no-sync >/dev/null
  echo 'host all all all trust' >>new-database/pg_hba.conf
  sync
  mv new-database database
fi
exec postgres -D database -h '*' -k /tmp
