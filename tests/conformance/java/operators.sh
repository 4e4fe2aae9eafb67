#!/usr/bin/env bash
# The programs that operators use: settings, versions, and comparing replicas.
set -uo pipefail
. "$(dirname "$0")/programs.sh"
topic=operators-$$

configs() { program kafka.admin.ConfigCommand --bootstrap-server "$BOOTSTRAP" "$@"; }
# The value of a setting, as kafka-configs tells it.
value() { configs --describe --all --entity-type topics --entity-name "$1" | sed -n "s/^  $2=\\([^ ]*\\) .*/\\1/p"; }

settings() {
  topics --create --topic "$topic" --partitions 2 --replication-factor 3 --config retention.ms=7200000 || return 1
  local which=(--entity-type topics --entity-name "$topic")
  same "$(value "$topic" retention.ms)" 7200000 || return 1
  configs --alter "${which[@]}" --add-config 'compression.type=zstd,cleanup.policy=[compact,delete],max.message.bytes=2000000' || return 1
  same "$(value "$topic" compression.type) $(value "$topic" cleanup.policy) $(value "$topic" max.message.bytes)" "zstd compact,delete 2000000" || return 1
  # Only what was set for the topic.
  same "$(configs --describe "${which[@]}" | grep -c '^  [a-z]')" 4 || return 1
  configs --alter "${which[@]}" --delete-config compression.type || return 1
  same "$(value "$topic" compression.type)" producer || return 1
  if configs --alter "${which[@]}" --add-config retention.ms=soon >/dev/null; then echo "retention.ms=soon was taken"; return 1; fi
  configs --describe --all --entity-type brokers --entity-name 1 >"$work/broker" || return 1
  grep -q '^  num.partitions=1 ' "$work/broker"
}
tries "kafka-configs" settings

versions() {
  tool BrokerApiVersionsCommand --bootstrap-server "$BOOTSTRAP" >"$work/versions" || return 1
  same "$(grep -c '^127.0.0.1:.* -> ($' "$work/versions")" 3 || return 1
  # The newest versions of both sides are the same.
  same "$(grep -c 'Fetch(1): 4 to 18 \[usable: 18\]' "$work/versions")" 3
}
tries "kafka-broker-api-versions" versions

# It runs until it is stopped, and reports twice a second.
replicas() {
  seq 300 | tool ConsoleProducer --bootstrap-server "$BOOTSTRAP" --topic "$topic" --command-property acks=all \
    --reader-property parse.key=true --reader-property key.separator=0 >/dev/null || true
  timeout 15 java $JAVA_OPTIONS -cp "$WORK/jars/*" org.apache.kafka.tools.ReplicaVerificationTool --broker-list "$BOOTSTRAP" \
    --topics-include "$topic" --report-interval-ms 500 >"$work/replicas" 2>"$work/err"
  grep -q "max lag is 0 for partition $topic" "$work/replicas" || { cat "$work/replicas" "$work/err"; return 1; }
  ! grep -v -e "max lag is 0" -e "verification process is started" "$work/replicas"
}
# It has no settings for TLS or SASL.
if [ -z "${SECURE:-}" ]; then tries "kafka-replica-verification" replicas; else echo "kafka-replica-verification|-"; fi
topics --delete --topic "$topic.*" >/dev/null
