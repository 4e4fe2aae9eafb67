#!/bin/bash
# Flyway in place of its image, for PostgreSQL, MySQL and MariaDB: with its arguments, FLYWAY_*, JAVA_ARGS, and the folders
# sql, conf, drivers and jars of /flyway.
. "${RECIPE_FOLDER:-$(dirname "$0")}/common.sh"

install() {
  local version=${1:-12.4.0} name jars=()
  for name in core database-postgresql mysql; do jars+=("org.flywaydb:flyway-$name:$version"); done
  # Alone, because it would bring the drivers of thirty databases.
  from_maven lib "org.flywaydb:flyway-commandline:$version:alone" "${jars[@]}" \
    tools.jackson.dataformat:jackson-dataformat-{toml,xml}:3.1.1 org.fusesource.jansi:jansi:1.18 \
    org.postgresql:postgresql:42.7.15 org.mariadb.jdbc:mariadb-java-client:2.7.14:alone
}
use flyway "$@"

export REDGATE_DISABLE_TELEMETRY=true
read -ra options <<<"$JAVA_ARGS"
# Flyway finds /flyway by the place of its jars, so the scenario mounts them there.
exec java "${options[@]}" -cp "/flyway/lib/flyway/*:/flyway/drivers/*${CLASSPATH:+:$CLASSPATH}" org.flywaydb.commandline.Main "$@"
