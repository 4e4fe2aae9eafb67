#!/bin/bash
# Liquibase in place of its image, for PostgreSQL, MySQL and MariaDB: with its arguments, LIQUIBASE_*, JAVA_OPTS, and the
# folders changelog, classpath and lib of /liquibase.
. "${RECIPE_FOLDER:-$(dirname "$0")}/common.sh"

# Later versions have no open-source licence.
install() {
  from_maven lib "org.liquibase:liquibase-core:${1:-4.33.0}" info.picocli:picocli:4.7.7 org.postgresql:postgresql:42.7.15 \
    org.mariadb.jdbc:mariadb-java-client:3.5.11:alone com.mysql:mysql-connector-j:26.10.0:alone
}
use liquibase "$@"

names_relative_file() {
  local word name
  for word; do [[ ${word,,} != --*file=[!/]* || $word = *://* ]] || return 0; done
  for name in "${!LIQUIBASE_@}"; do [[ $name != *_FILE || ${!name} != [!/]* ]] || return 0; done
  return 1
}

# The entry point adds these defaults. The command `liquibase` of a shell line has none.
if [ "${0##*/}" != liquibase ]; then
  defaults=/liquibase/liquibase.docker.properties
  if [ ! -e $defaults ]; then
    defaults=/run/liquibase.properties
    echo 'liquibase.headless: true' >$defaults
    [ "$IMAGE_VERSION" != 4 ] || echo 'classpath: /liquibase/changelog:/liquibase/classpath' >>$defaults
  fi
  if [ "$IMAGE_VERSION" != 4 ] && [ -d /liquibase/changelog ]; then
    ! names_relative_file "$@" || cd /liquibase/changelog
    [[ $* = *--search?(-)[pP]ath=* || -n $LIQUIBASE_SEARCH_PATH ]] || set -- --search-path=/liquibase/changelog "$@"
  fi
  [[ $* = *--defaults?(-)[fF]ile* ]] || set -- --defaults-file=$defaults "$@"
fi
export LIQUIBASE_HOME=/liquibase LIQUIBASE_ANALYTICS_ENABLED=false
read -ra options <<<"$JAVA_OPTS"
exec java "${options[@]}" -cp "$installed/lib/*:/liquibase/lib/*:." liquibase.integration.commandline.LiquibaseCommandLine "$@"
