#!/usr/bin/env bash
# The programs that maintain a cluster: upgrades, settings, moves of replicas, voters. They get a cluster of their own. It
# begins with Kafka 3.9, four brokers of two log directories each, two voters and a controller that observes.
set -uo pipefail
. "$(dirname "$0")/programs.sh"
export PREFIX=maintained- DATA=$DATA/maintained PORT=$((PORT + 70))
BOOTSTRAP=127.0.0.1:$PORT,127.0.0.1:$((PORT + 1))
# Throttles are measured over ten minutes. So a throttled move stands still after its first fetch, also on a slow machine.
export OPTIONS="--brokers 4 --set log.dirs=/a,/b --set controller.quorum.initial.controllers=2 --set replication.quota.window.num=600"
[ -z "${SECURE:-}" ] || { mkdir "$DATA" && cp -r "$SECURITY" "$DATA"; }
node=$(dirname "$0")/../node
for name in controller-{1,2,3} broker-{1,2,3,4}; do OPTIONS="$OPTIONS --set kafka.version=3.9" "$node" start "$name"; done

features() { tool FeatureCommand --bootstrap-server "$BOOTSTRAP" "$@"; }
configs() { program kafka.admin.ConfigCommand --bootstrap-server "$BOOTSTRAP" "$@"; }
reassign() { tool reassign.ReassignPartitionsCommand --bootstrap-server "$BOOTSTRAP" "$@"; }
quorum() { tool MetadataQuorumCommand --bootstrap-server "$BOOTSTRAP" "$@"; }
cluster() { tool ClusterTool "$1" --bootstrap-server "$BOOTSTRAP" "${@:2}"; }

restart() { for name in "$@"; do "$node" stop "$name" && "$node" start "$name" || return 1; done; }
serving() { cluster list-endpoints | grep -c 127.0.0.1; }
# Each registered broker with its state. Kafka 3.9 cannot tell it.
registered() { cluster list-endpoints --include-fenced-brokers | awk 'NR > 1 { print $1, $5 }' | sort | paste -sd ,; }
all_brokers="1 unfenced,2 unfenced,3 unfenced,4 unfenced"

# 8 MB of numbered records. One fetch takes a megabyte.
records() { seq -f '%0999.0f' "${1:-8000}"; }
fill() {
  topics --create --topic "$1" --replica-assignment "$2" || return 1
  records | tool ConsoleProducer --bootstrap-server "$BOOTSTRAP" --topic "$1" --command-property acks=all
}
is_complete() {
  same "$(tool GetOffsetShell --bootstrap-server "$BOOTSTRAP" --topic "$1")" "$1:0:8000" || return 1
  same "$(tool consumer.ConsoleConsumer --bootstrap-server "$BOOTSTRAP" --topic "$1" --partition 0 --offset 0 --max-messages 8000 | md5sum)" "$(records | md5sum)"
}
# The replicas of a topic's only partition, and its ISR in the order of ids.
replicas() {
  local all isr
  read -r all isr < <(topics --describe --topic "$1" | sed -n 's/.*Replicas: \([0-9,]*\).Isr: \([0-9,]*\).*/\1 \2/p')
  echo "$all $(tr , '\n' <<<"$isr" | sort | paste -sd ,)"
}
plan=(--reassignment-json-file "$work/plan.json")
write_plan() { echo "{\"version\":1,\"partitions\":[{\"topic\":\"$1\",\"partition\":0,$2}]}" >"$work/plan.json"; }
# The logs of a topic on a broker, as kafka-log-dirs tells them: directory, size, and whether it is a copy under way.
logs() {
  tool LogDirsCommand --bootstrap-server "$BOOTSTRAP" --describe --topic-list "$1" --broker-list "$2" | tail -n 1 | python3 -c '
import json, sys
for directory in sorted(json.load(sys.stdin)["brokers"][0]["logDirs"], key=lambda it: it["logDir"]):
    for log in directory["partitions"]:
        print(directory["logDir"], log["size"], "future" if log["isFuture"] else "current")'
}
size() { logs "$@" | cut -d ' ' -f 2; }
has_begun() { [ "$(size "$@")" -gt 0 ] 2>/dev/null && echo yes; }
# The file of the first segment. The files of /a are in the broker's data directory, those of /b in disk-2.
segment_in() { echo "$DATA/broker-$2$([ "$3" == /a ] || echo /disk-2)/$1-0/00000000000000000000.log"; }
segment() { segment_in "$1" "$2" "$(logs "$1" "$2" | cut -d ' ' -f 1)"; }
# How many settings of the brokers and of a topic are throttles.
throttles() {
  { configs --describe --entity-type brokers && configs --describe --entity-type topics --entity-name "$1"; } >"$work/settings" || return 1
  awk '/^  .*(throttled|io.max.bytes)/ { count++ } END { print count + 0 }' "$work/settings"
}
# The controllers whose status matches a pattern.
voters() { quorum describe --replication | awk -v status="^(${1:-Leader|Follower})$" '$1 > 10000 && $NF ~ status { print $1 }' | sort | paste -sd ,; }

# The highest level that a broker supports, and the level of the cluster.
level() { features describe --node-id "$1" | sed -n "s/^Feature: $2.*SupportedMaxVersion: \\([^[:space:]]*\\).*FinalizedVersionLevel: \\([^[:space:]]*\\).*/\\1 \\2/p"; }
upgrades() {
  becomes 4 serving || return 1
  same "$(level 1 metadata.version)" "3.9-IV0 3.9-IV0" || return 1
  fill upgraded 1:2:3 || return 1
  restart controller-{1,2,3} || return 1
  for broker in 1 2 3; do
    restart broker-$broker && becomes "1,2,3 1,2,3" replicas upgraded || return 1
  done
  same "$(level 1 metadata.version), $(level 4 metadata.version)" "4.3-IV0 3.9-IV0, 3.9-IV0 3.9-IV0" || return 1
  refused "Could not upgrade metadata.version.*broker.4" features upgrade --release-version 4.1 || return 1
  same "$(level 1 metadata.version)" "4.3-IV0 3.9-IV0" || return 1
  restart broker-4 && becomes 4 serving || return 1
  prints "metadata.version was upgraded to 27" features upgrade --release-version 4.1 || return 1
  prints "metadata.version was upgraded to 28" features upgrade --feature metadata.version=28 || return 1
  prints "share.version was upgraded to 1" features upgrade --release-version 4.3 || return 1
  becomes "4.3-IV0 4.3-IV0" level 4 metadata.version || return 1
  same "$(level 1 group.version), $(level 2 transaction.version)" "1 1, 2 2" || return 1
  # The format of the metadata has changed since.
  refused "Could not downgrade metadata.version" features downgrade --feature metadata.version=21 || return 1
  is_complete upgraded
}
tries "kafka-features, rolling upgrade" upgrades

value() { configs --describe --all --entity-type "$1" --entity-name "$2" | sed -n "s/^  $3=\\([^ ]*\\) .*/\\1/p"; }
of_brokers() {
  local large=(ConsoleProducer --bootstrap-server "$BOOTSTRAP" --topic limited --sync)
  topics --create --topic limited --replica-assignment 1:2 || return 1
  configs --alter --entity-type brokers --entity-default --add-config message.max.bytes=5000 || return 1
  configs --alter --entity-type brokers --entity-name 1 --add-config message.max.bytes=500 || return 1
  same "$(value brokers 1 message.max.bytes) $(value brokers 2 message.max.bytes)" "500 5000" || return 1
  records 1 | refused RecordTooLargeException tool "${large[@]}" || return 1
  configs --alter --entity-type brokers --entity-name 1 --delete-config message.max.bytes || return 1
  same "$(value brokers 1 message.max.bytes)" 5000 || return 1
  records 1 | tool "${large[@]}" || return 1
  refused InvalidRequestException configs --alter --entity-type brokers --entity-name 1 --add-config broker.rack=other || return 1
  configs --alter --entity-type brokers --entity-default --delete-config message.max.bytes || return 1
  same "$(value brokers 2 message.max.bytes)" 1048588
}
tries "kafka-configs, brokers" of_brokers

of_groups() {
  local which=(--entity-type groups --entity-name patient) key=consumer.session.timeout.ms
  configs --alter "${which[@]}" --add-config $key=50000 || return 1
  same "$(value groups patient $key) $(value groups other $key)" "50000 6000" || return 1
  # Without a name, the program lists the groups that have settings.
  prints "^  $key=50000 " configs --describe --entity-type groups || return 1
  refused InvalidConfigurationException configs --alter "${which[@]}" --add-config $key=1 || return 1
  configs --alter "${which[@]}" --delete-config $key || return 1
  same "$(value groups patient $key)" 6000
}
tries "kafka-configs, groups" of_groups

# Fails unless the broker has some of the topic's records, and not all.
is_under_way() {
  becomes yes has_begun "$1" "$2" || return 1
  [ "$(size "$1" "$2")" -lt 8000000 ] || { echo "broker $2 has all records in spite of the throttle"; return 1; }
}
# The brokers forget the bytes of earlier moves, which would leave no room for the first fetch of the next.
forget_rates() { restart broker-1 broker-3 && becomes 4 serving; }
throttled() {
  fill throttled 1:2 && write_plan throttled '"replicas":[3,2]' || return 1
  reassign --execute --throttle 100 "${plan[@]}" && is_under_way throttled 3 || return 1
  same "$(reassign --list | tail -n 1)" "throttled-0: replicas: 3,2,1. adding: 3. removing: 1." || return 1
  prints "is still in progress" reassign --verify "${plan[@]}" || return 1
  # Two rates for each of three brokers, and two lists of replicas.
  same "$(throttles throttled)" 8 || return 1
  reassign --execute --additional --throttle 100000000 "${plan[@]}" || return 1
  becomes "3,2 2,3" replicas throttled || return 1
  prints "throttled-0 is completed" reassign --verify "${plan[@]}" || return 1
  same "$(throttles throttled)" 0 && becomes "" logs throttled 1 && is_complete throttled
}
tries "kafka-reassign-partitions --throttle, --verify" throttled

cancelled() {
  forget_rates && fill cancelled 1:2 && write_plan cancelled '"replicas":[3,2]' || return 1
  reassign --execute --throttle 100 "${plan[@]}" && is_under_way cancelled 3 || return 1
  prints "Successfully cancelled partition reassignment for: cancelled-0" reassign --cancel "${plan[@]}" || return 1
  # As in Kafka, the replicas that stay keep the order of the plan.
  same "$(replicas cancelled)" "2,1 1,2" || return 1
  same "$(reassign --list)" "No partition reassignments found." || return 1
  same "$(throttles cancelled)" 0 && becomes "" logs cancelled 3 && is_complete cancelled
}
tries "kafka-reassign-partitions --cancel" cancelled

either_has_begun() { has_begun killed 3 || has_begun killed 4; }
# Both replicas move, so that in the end all records are read from copies.
killed() {
  forget_rates && fill killed 1:2 && write_plan killed '"replicas":[3,4]' || return 1
  reassign --execute --throttle 100 "${plan[@]}" && becomes yes either_has_begun || return 1
  # The leader's throttle has room for one fetch, and either broker may get it.
  local copier=3
  [ "$(has_begun killed 3)" = yes ] || copier=4
  # A broker that copies, the leader, and the active controller.
  for name in "broker-$copier" broker-1 "controller-$(($(voters Leader) - 10000))"; do
    "$node" kill "$name" && becomes "3,4,1,2 1,2" replicas killed || return 1
  done
  is_under_way killed "$copier" && same "$(reassign --list | tail -n 1)" "killed-0: replicas: 3,4,1,2. adding: 3,4. removing: 1,2." || return 1
  reassign --execute --additional --throttle 100000000 "${plan[@]}" || return 1
  becomes "3,4 3,4" replicas killed || return 1
  prints "killed-0 is completed" reassign --verify "${plan[@]}" || return 1
  cmp "$(segment killed 3)" "$(segment killed 4)" && is_complete killed
}
tries "reassignment during kill -9" killed

described() {
  local directory bytes kind
  fill described 1:2 || return 1
  read -r directory bytes kind < <(logs described 1)
  same "$bytes $kind" "$(wc -c <"$(segment_in described 1 "$directory")") current" || return 1
  same "$(logs described 3)" "" || return 1
  same "$(tool LogDirsCommand --bootstrap-server "$BOOTSTRAP" --describe | grep -o '"error":null,"logDir":"/[ab]"' | wc -l)" 8
}
tries "kafka-log-dirs" described

between_directories() {
  local from to bytes
  fill shifted 1:2 || return 1
  read -r from bytes _ < <(logs shifted 1)
  to=$(tr ab ba <<<"$from")
  write_plan shifted '"replicas":[1,2],"log_dirs":["/c","any"]'
  refused LogDirNotFoundException reassign --execute "${plan[@]}" || return 1
  write_plan shifted '"replicas":[1,2],"log_dirs":["'"$to"'","any"]'
  reassign --execute --replica-alter-log-dirs-throttle 100 "${plan[@]}" || return 1
  prints "^$to [0-9]* future" logs shifted 1 || return 1
  prints "shifted-0-1 is still in progress" reassign --verify "${plan[@]}" || return 1
  reassign --execute --additional --replica-alter-log-dirs-throttle 100000000 "${plan[@]}" || return 1
  becomes "$to $bytes current" logs shifted 1 || return 1
  prints "shifted-0-1 completed successfully" reassign --verify "${plan[@]}" || return 1
  same "$(throttles shifted) $(wc -c <"$(segment_in shifted 1 "$to")")" "0 $bytes" || return 1
  [ ! -e "$(segment_in shifted 1 "$from")" ] || { echo "the log is still in $from"; return 1; }
  # The broker finds it there again, and serves it.
  "$node" kill broker-1 && becomes "1,2 1,2" replicas shifted || return 1
  same "$(logs shifted 1)" "$to $bytes current" || return 1
  tool LeaderElectionCommand --bootstrap-server "$BOOTSTRAP" --election-type preferred --topic shifted --partition 0 || return 1
  is_complete shifted
}
tries "kafka-reassign-partitions, log_dirs" between_directories

add() {
  cat >"$work/controller.properties" <<END
process.roles=controller
node.id=1000$1
metadata.log.dir=$DATA/controller-$1
controller.listener.names=CONTROLLER
listeners=CONTROLLER://127.0.0.1:$((PORT + 3 + $1))
END
  [ -z "${SECURE:-}" ] || cat "$SECURITY/admin.properties" >>"$work/controller.properties"
  quorum --command-config "$work/controller.properties" add-controller
}
directory_id() { sed -n 's/^directory.id=//p' "$DATA/controller-$1/meta.properties"; }
adds() {
  same "$(voters) $(voters Observer)" "10001,10002 10003" || return 1
  prints "Added controller 10003 with directory id $(directory_id 3)" add 3 || return 1
  same "$(voters)" 10001,10002,10003 || return 1
  refused DuplicateVoterException add 3 || return 1
  # Two of three are a majority only if the new voter counts.
  local leader
  leader=controller-$(($(voters Leader) - 10000))
  "$node" crash "$leader" && topics --create --topic three-voters --replica-assignment 1:2 && "$node" start "$leader"
}
tries "kafka-metadata-quorum add-controller" adds

removes() {
  local nth others
  nth=$(($(voters Leader) - 10000))
  others=$(seq 10001 10003 | grep -v "1000$nth" | paste -sd ,)
  refused VoterNotFoundException quorum remove-controller -i "1000$nth" -d "$(directory_id $((nth % 3 + 1)))" || return 1
  # The leader removes itself, and goes on as an observer.
  prints "Removed .*controller 1000$nth" quorum remove-controller -i "1000$nth" -d "$(directory_id $nth)" || return 1
  becomes "$others" voters && becomes "1000$nth" voters Observer || return 1
  topics --create --topic two-voters --replica-assignment 1:2
}
tries "kafka-metadata-quorum remove-controller" removes

unregisters() {
  "$node" crash broker-4 && becomes "${all_brokers/4 un/4 }" registered || return 1
  prints "Broker 4 is no longer registered" cluster unregister --id 4 || return 1
  becomes "${all_brokers%,*}" registered || return 1
  refused "not registered" cluster unregister --id 4 || return 1
  refused InvalidReplicaAssignmentException topics --create --topic unregistered --replica-assignment 1:4 || return 1
  "$node" start broker-4 && becomes "$all_brokers" registered
}
tries "kafka-cluster unregister" unregisters

"$node" stop broker-{1,2,3,4} && "$node" stop controller-{1,2,3}
