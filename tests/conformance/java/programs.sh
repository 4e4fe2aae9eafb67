# shellcheck shell=bash
# Sourced by the scripts that try Kafka's programs. `run` says how Java is started, where the cluster is and where its files are.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

tries() {
  local feature=$1 began=$SECONDS why
  shift
  if why=$("$@" 2>&1); then echo "$feature|ok"; else echo "$why" >&2; echo "$feature|$(tail -n 1 <<<"$why" | tr '|' ' ')"; fi
  echo "$((SECONDS - began)) s $feature" >&2
}
same() { [ "$1" == "$2" ] || { echo "'$1' instead of '$2'"; return 1; }; }
# Each program is a class; their scripts are not in the packages.
# With SECURE, a program that connects gets the settings of admin, or those in the file `$login`.
program() {
  local word words=()
  for word in "$@"; do
    [[ $word != --bootstrap-server || -z ${SECURE:-} ]] || words+=(--command-config "${login:-$SECURITY/admin.properties}")
    words+=("$word")
  done
  timeout 60 java $JAVA_OPTIONS -cp "$WORK/classes:$WORK/jars/*" "${words[@]}" 2>"$work/err" || { cat "$work/err"; return 1; }
}
tool() { program "org.apache.kafka.tools.$1" "${@:2}"; }
# Leaves the output of kafka-dump-log in $work/dumped, and prints its error.
dump_log() { tool DumpLogSegments "$@" >"$work/dumped" || { cat "$work/err"; return 1; }; }
topics() { tool TopicCommand --bootstrap-server "$BOOTSTRAP" "$@"; }

# Repeats a command until it prints this, for at most a minute.
becomes() {
  local wanted=$1 found end=$((SECONDS + 60))
  shift
  until found=$("$@") && [ "$found" == "$wanted" ]; do
    if [ $SECONDS -ge $end ]; then
      same "$found" "$wanted" && echo "$* printed '$wanted', but failed"
      return 1
    fi
    sleep 0.5
  done
}
# The command must fail, and its message must match the pattern.
refused() {
  local pattern=$1
  shift
  if "$@" >"$work/refused"; then echo "$* was accepted"; return 1; fi
  grep -q "$pattern" "$work/refused" || { cat "$work/refused"; return 1; }
}
# The command must succeed, and its output must match the pattern.
prints() {
  local pattern=$1
  shift
  { "$@" >"$work/printed" && grep -q "$pattern" "$work/printed"; } || { cat "$work/printed"; return 1; }
}
