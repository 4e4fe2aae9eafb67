#!/usr/bin/env bash
# The programs that manage rights, passwords and keys: kafka-acls, kafka-configs and keytool.
set -uo pipefail
. "$(dirname "$0")/programs.sh"
topic=security-$$

acls() { tool AclCommand --bootstrap-server "$BOOTSTRAP" "$@"; }
as() { login=$SECURITY/$1.properties "${@:2}"; }
# The topics of this script that a user may describe.
visible() { as "$1" topics --list >"$work/topics" && { grep "^$topic" "$work/topics" | paste -sd ' ' || true; }; }
rights() {
  local prefix=(--topic "$topic" --resource-pattern-type prefixed)
  for name in open secret; do topics --create --topic "$topic-$name" --partitions 1 --replication-factor 3 || return 1; done
  same "$(visible bob)" "" || return 1
  refused ClusterAuthorizationException as alice acls --add --allow-principal User:bob --producer "${prefix[@]}" || return 1
  acls --add --allow-principal User:bob --producer "${prefix[@]}" || return 1
  becomes "$topic-open $topic-secret" visible bob || return 1
  as bob tool ConsoleProducer --bootstrap-server "$BOOTSTRAP" --topic "$topic-open" --sync <<<written || return 1
  same "$(tool GetOffsetShell --bootstrap-server "$BOOTSTRAP" --topic "$topic-open")" "$topic-open:0:1" || return 1
  refused TopicAuthorizationException as bob topics --delete --topic "$topic-open" || return 1
  # DENY wins.
  acls --add --deny-principal User:bob --operation All --topic "$topic-secret" || return 1
  becomes "$topic-open" visible bob || return 1
  same "$(acls --list --principal User:bob | sed -n 's/.*operation=\(.*\), permissionType=\(.*\))/\2 \1/p' | sort | paste -sd ,)" \
    "ALLOW CREATE,ALLOW DESCRIBE,ALLOW WRITE,DENY ALL" || return 1
  acls --remove --force --allow-principal User:bob --producer "${prefix[@]}" || return 1
  becomes "" visible bob
}
tries "kafka-acls" rights

carol() { program kafka.admin.ConfigCommand --bootstrap-server "$BOOTSTRAP" --entity-type users --entity-name carol "$@"; }
# Prints whether carol can authenticate with this mechanism and password.
logs_in() {
  { cat "$SECURITY/bob.properties" && echo "sasl.mechanism=$1" &&
    echo "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=\"carol\" password=\"$2\";"
  } >"$work/carol.properties"
  if login=$work/carol.properties topics --list >"$work/said"; then echo yes; elif grep -q SaslAuthenticationException "$work/said"; then echo no; fi
}
passwords() {
  same "$(logs_in SCRAM-SHA-256 first)" no || return 1
  carol --alter --add-config 'SCRAM-SHA-256=[iterations=8192,password=first]' || return 1
  becomes yes logs_in SCRAM-SHA-256 first || return 1
  same "$(logs_in SCRAM-SHA-512 first)" no || return 1
  carol --alter --add-config 'SCRAM-SHA-512=[password=other]' || return 1
  becomes yes logs_in SCRAM-SHA-512 other || return 1
  same "$(carol --describe | grep -o 'SCRAM-SHA-...=iterations=[0-9]*' | sort | paste -sd ' ')" \
    "SCRAM-SHA-256=iterations=8192 SCRAM-SHA-512=iterations=4096" || return 1
  carol --alter --add-config 'SCRAM-SHA-256=[password=second]' || return 1
  becomes yes logs_in SCRAM-SHA-256 second && becomes no logs_in SCRAM-SHA-256 first || return 1
  carol --alter --delete-config SCRAM-SHA-256 && becomes no logs_in SCRAM-SHA-256 second
}

# A cluster of its own gets a keystore and a truststore from another CA. The keys are RSA, as is usual with keytool.
stores() {
  local store=(-storepass changeit -noprompt) all=$work/all.p12 name key settings=()
  keytool -genkeypair -keyalg RSA -alias ca -dname CN=ca -ext bc:c -keystore "$all" "${store[@]}" || return 1
  keytool -exportcert -alias ca -keystore "$all" "${store[@]}" | keytool -importcert -alias ca -keystore "$work/trust.p12" "${store[@]}" || return 1
  for name in broker admin; do
    keytool -genkeypair -keyalg RSA -alias $name -dname CN=$name -ext san=ip:127.0.0.1 -signer ca -keystore "$all" "${store[@]}" || return 1
    keytool -importkeystore -srckeystore "$all" -srcstorepass changeit -srcalias $name -destkeystore "$work/$name.p12" "${store[@]}" || return 1
    printf 'ssl.%s\n' {key,trust}store.{type=PKCS12,password=changeit} "keystore.location=$work/$name.p12" \
      "truststore.location=$work/trust.p12" >"$work/$name.properties"
  done
  while read -r key; do settings+=(--set "$key"); done <"$work/broker.properties"
  echo security.protocol=SSL >>"$work/admin.properties"
  local BOOTSTRAP=127.0.0.1:$((PORT + 60))
  "$TRIAL_NODE" --data "$work/data" --listen "$BOOTSTRAP" --secure=SSL "${settings[@]}" </dev/null >"$WORK/stores.out" 2>&1 &
  echo $! >"$WORK/stores.pid"
  login=$work/admin.properties topics --create --topic "$topic" --partitions 1 --replication-factor 3 || { cat "$WORK/stores.out"; return 1; }
  # The certificate of the first CA's admin does not count here.
  { cat "$SECURITY/admin.properties" && grep truststore "$work/admin.properties"; } >"$work/foreign.properties"
  login=$work/foreign.properties refused SslAuthenticationException topics --list || return 1
  "$HERE/node" stop stores && rm "$WORK/stores.pid"
}
if [ "$SECURE" == SSL ]; then tries "keytool, PKCS12" stores; else tries "kafka-configs, SCRAM" passwords; fi
