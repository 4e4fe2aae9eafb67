#!/usr/bin/env bash
# The programs that show and end transactions, and what kafka-dump-log reads of them.
set -uo pipefail
. "$(dirname "$0")/programs.sh"
topic=transactions-$$
transactions() { tool TransactionsCommand --bootstrap-server "$BOOTSTRAP" "$@"; }
committed() { tool consumer.ConsoleConsumer --bootstrap-server "$BOOTSTRAP" --topic "$topic" --from-beginning --isolation-level read_committed "$@"; }

commands() {
  topics --create --topic "$topic" --partitions 1 --replication-factor 3 || return 1
  # It leaves a transaction open.
  program Transactions "$topic" || return 1
  transactions list >"$work/list" && same "$(grep -c "^$topic .*Ongoing" "$work/list")" 1 || return 1
  transactions describe --transactional-id "$topic" >"$work/described" && same "$(grep -c "Ongoing.*$topic-0" "$work/described")" 1 || return 1
  # Followers answer, too.
  for broker in 1 2 3; do
    transactions describe-producers --topic "$topic" --partition 0 --broker-id $broker >"$work/producers" || return 1
    # The last sequence, and the first offset of the transaction.
    same "$(awk 'NR == 2 { print $4, $NF }' "$work/producers")" "4 0" || return 1
  done
  # Its coordinator knows it, so it does not hang.
  transactions find-hanging --topic "$topic" --max-transaction-timeout 0 >"$work/hanging" || return 1
  same "$(grep -c "$topic" "$work/hanging")" 0 || return 1
  transactions abort --topic "$topic" --partition 0 --start-offset 0 || return 1
  transactions describe-producers --topic "$topic" --partition 0 >"$work/producers" && same "$(awk 'NR == 2 { print $NF }' "$work/producers")" None || return 1
  echo later | tool ConsoleProducer --bootstrap-server "$BOOTSTRAP" --topic "$topic" --command-property acks=all >/dev/null || return 1
  same "$(committed --max-messages 1)" later
}
tries "kafka-transactions" commands

level() { tool FeatureCommand --bootstrap-server "$BOOTSTRAP" "$1" --feature "transaction.version=$2" "${@:3}"; }
# Supported levels, and the present one, as a broker tells it.
told() {
  tool FeatureCommand --bootstrap-server "$BOOTSTRAP" describe --node-id "$1" >"$work/features" || return 1
  sed -n 's/^Feature: transaction.version.*SupportedMinVersion: \([0-9]*\).*SupportedMaxVersion: \([0-9]*\).*FinalizedVersionLevel: \([0-9]*\).*/\1 \2 \3/p' "$work/features"
}
# Says that the program fails, and with which message.
refuses() {
  local wanted=$1
  shift
  if level "$@" >"$work/refused"; then echo "$* was accepted"; return 1; fi
  grep -q "^$wanted\\. ." "$work/refused" || { cat "$work/refused"; return 1; }
}
features() {
  same "$(told 1)" "0 2 2" || return 1
  same "$(level downgrade 1 --dry-run)" "transaction.version can be downgraded to 1." || return 1
  same "$(told 1)" "0 2 2" || return 1
  refuses "Could not upgrade transaction.version to 1" upgrade 1 || return 1
  refuses "Could not upgrade transaction.version to 3" upgrade 3 || return 1
  same "$(level downgrade 1)" "transaction.version was downgraded to 1." || return 1
  # Every broker follows.
  for broker in 1 2 3; do same "$(told $broker)" "0 2 1" || return 1; done
  refuses "Could not downgrade transaction.version to 2" downgrade 2 || return 1
  # The client follows the old rules now, and again the new ones.
  for rules in old new; do topics --create --topic "$topic-$rules" --partitions 1 --replication-factor 3 || return 1; done
  program Transactions "$topic-old" || return 1
  same "$(level upgrade 2)" "transaction.version was upgraded to 2." || return 1
  same "$(told 2)" "0 2 2" || return 1
  program Transactions "$topic-new"
}
tries "kafka-features" features

# The files beside the logs are complete while a broker is stopped.
dump() {
  dump_log --transaction-log-decoder --files "$(grep -rl "$topic" "$DATA"/broker-3/topic* --include '*.log' | paste -sd ,)" || return 1
  # The transactional id was registered, began a transaction, and nothing has ended it so far.
  same "$(grep "{\"transactionalId\":\"$topic\"}" "$work/dumped" | sed 's/.*"transactionStatus":\([0-9]\).*/\1/' | paste -sd ' ')" "0 1" || return 1
  local log
  log=$(readlink -f "$DATA/broker-3/$topic-0")
  dump_log --print-data-log --files "$log/00000000000000000000.log,$log/00000000000000000000.txnindex,$(ls "$log"/*.snapshot)" || return 1
  same "$(grep -c "endTxnMarker: ABORT coordinatorEpoch: " "$work/dumped")" 1 || return 1
  same "$(grep -c "^version: 0 producerId: [0-9]* firstOffset: 0 lastOffset: 5 lastStableOffset: 6" "$work/dumped")" 1 || return 1
  same "$(grep -c "^producerId: [0-9]* producerEpoch: [0-9]* coordinatorEpoch: [0-9]* currentTxnFirstOffset: OptionalLong.empty" "$work/dumped")" 1 || return 1
  # All other files of these kinds can be read, too.
  dump_log --files "$(find "$DATA"/broker-3/topic* -name '*.snapshot' -o -name '*.txnindex' | paste -sd ,)" || return 1
  ! grep -i -e failed -e corrupt "$work/dumped"
}
"$HERE/node" stop broker-3
tries "kafka-dump-log, transactions" dump
"$HERE/node" start broker-3
topics --delete --topic "$topic" >/dev/null
