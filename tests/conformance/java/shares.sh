#!/usr/bin/env bash
# Kafka's programs for share groups. They use KafkaShareConsumer and the admin client.
set -uo pipefail
. "$(dirname "$0")/programs.sh"
topic=shares-$$
to=(--bootstrap-server "$BOOTSTRAP" --topic "$topic")
groups() { tool consumer.group.ShareGroupCommand --bootstrap-server "$BOOTSTRAP" "$@"; }
# The sum of the lags in all partitions.
lag() { groups --group "$topic" --describe | awk -v topic="$topic" '$2 == topic { sum += $NF } END { print sum }'; }
read_all() {
  same "$(tool consumer.ConsoleShareConsumer "${to[@]}" --group "$topic" --max-messages 100 | sort -n | md5sum)" "$(seq 100 | md5sum)"
}

console() {
  topics --create --topic "$topic" --partitions 1 --replication-factor 3 || return 1
  seq 100 | tool ConsoleProducer "${to[@]}" --command-property acks=all || return 1
  read_all
}
tries "kafka-console-share-consumer" console
verifiable() {
  tool VerifiableShareConsumer "${to[@]}" --group-id "$topic-verified" --max-messages 100 --acknowledgement-mode sync --verbose >"$work/consumed" || return 1
  same "$(sed -n 's/.*"record_data".*"value":"\([0-9]*\)".*/\1/p' "$work/consumed" | sort -n | md5sum)" "$(seq 100 | md5sum)" || return 1
  same "$(grep -c '"offsets_acknowledged".*"success":false' "$work/consumed")" 0
}
tries "kafka-verifiable-share-consumer" verifiable
listed() { groups --list | grep -cx "$topic"; }
share_groups() {
  same "$(listed) $(lag)" "1 0" || return 1
  groups --group "$topic" --reset-offsets --topic "$topic" --to-earliest --execute || return 1
  same "$(lag)" 100 || return 1
  read_all || return 1
  groups --group "$topic" --delete-offsets --topic "$topic" || return 1
  same "$(lag)" "" || return 1
  groups --group "$topic" --delete || return 1
  same "$(listed)" 0
}
tries "kafka-share-groups" share_groups
