#!/usr/bin/env bash
# MirrorMaker 2 copies a topic, its records, its settings and the offsets of a group from our cluster to a second one.
set -uo pipefail
. "$(dirname "$0")/programs.sh"
topic=mirrored-$$
copy=main.$topic
at() { BOOTSTRAP=$1 "${@:2}"; }
groups() { tool consumer.group.ConsumerGroupCommand --bootstrap-server "$BOOTSTRAP" --group "$topic" "$@"; }
console() { tool "$1" --bootstrap-server "$BOOTSTRAP" --topic "$topic" "${@:2}"; }

# By default MirrorMaker looks for changes every ten minutes, and for a minute through all its classes when it starts.
cat >"$work/mirror.properties" <<EOF
clusters = main, copy
main.bootstrap.servers = $BOOTSTRAP
copy.bootstrap.servers = $CREATES
main->copy.enabled = true
main->copy.topics = $topic
main->copy.groups = $topic
refresh.topics.interval.seconds = 1
refresh.groups.interval.seconds = 1
sync.topic.configs.interval.seconds = 1
sync.group.offsets.enabled = true
sync.group.offsets.interval.seconds = 1
emit.checkpoints.interval.seconds = 1
offset.lag.max = 0
plugin.discovery = service_load
EOF
[ -z "${SECURE:-}" ] || sed -n 's/^\(s[a-z.]*=.*\)/main.\1\ncopy.\1/p' "$SECURITY/admin.properties" >>"$work/mirror.properties"
# Its messages stay, to find the reason of a failure.
java $JAVA_OPTIONS -cp "$WORK/jars/*" org.apache.kafka.connect.mirror.MirrorMaker "$work/mirror.properties" >"$WORK/mirror.out" 2>&1 &
mirror=$!

# Repeats a command until it prints this, for at most two minutes: MirrorMaker starts slowly.
becomes() {
  local wanted=$1 found end=$((SECONDS + 120))
  shift
  until found=$("$@") && [ "$found" == "$wanted" ]; do
    [ $SECONDS -lt $end ] || { same "$found" "$wanted"; return 1; }
    kill -0 "$mirror" || { echo "MirrorMaker has ended; see $WORK/mirror.out"; return 1; }
    sleep 1
  done
}
ends() { tool GetOffsetShell --bootstrap-server "$CREATES" --topic "$copy" --time latest 2>/dev/null | awk -F : '{ sum += $3 } END { print NR, sum }'; }
setting() { at "$CREATES" topics --describe --topic "$copy" | sed -n "s/.*Configs:.*$1=\\([^,	]*\\).*/\\1/p"; }
offsets() { at "$CREATES" groups --describe | awk -v topic="$copy" '$2 == topic { committed += $4; lag += $6 } END { print committed, lag }'; }

mirrors() {
  topics --create --topic "$topic" --partitions 2 --replication-factor 3 --config retention.ms=7200000 --config max.message.bytes=2000000 || return 1
  seq 1000 | console ConsoleProducer --command-property acks=all || return 1
  same "$(console consumer.ConsoleConsumer --group "$topic" --from-beginning --max-messages 1000 | sort -n | md5sum)" "$(seq 1000 | md5sum)" || return 1
  becomes "2 1000" ends || return 1
  same "$(setting retention.ms) $(setting max.message.bytes)" "7200000 2000000" || return 1
  same "$(topic=$copy; at "$CREATES" console consumer.ConsoleConsumer --from-beginning --max-messages 1000 | sort -n | md5sum)" "$(seq 1000 | md5sum)" || return 1
  becomes "1000 0" offsets || return 1
  # What changes later is copied, too.
  program kafka.admin.ConfigCommand --bootstrap-server "$BOOTSTRAP" --alter --entity-type topics --entity-name "$topic" --add-config retention.ms=3600000 || return 1
  topics --alter --topic "$topic" --partitions 3 || return 1
  seq 1001 1100 | console ConsoleProducer --command-property acks=all || return 1
  becomes 3600000 setting retention.ms || return 1
  becomes "3 1100" ends
}
tries "MirrorMaker 2" mirrors
kill $mirror && wait $mirror
topics --delete --topic "$topic" >/dev/null
