# shellcheck shell=bash
# Sourced by streams/run and connect/run: the jars of a Java application, and a cluster for it.
# `here` is the directory with its pom.xml. TRIAL_NODE names a binary that is built already.

# Copies the jars to `$jars` once, compiles the source file `$1`, and starts three brokers from port `$2` on and three
# controllers. What runs goes away with the script, and so does what was written, unless the script fails.
begin() {
  jars=${WORK:-$PWD/target/conformance}/$(basename "$here")-jars
  if [ ! -d "$jars" ]; then
    rm -rf "$jars.part"
    mvn -q -B -f "$here/pom.xml" dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$jars.part"
    mv "$jars.part" "$jars"
  fi
  if [ -z "${TRIAL_NODE:-}" ]; then
    cargo build --quiet -p trial-serve
    TRIAL_NODE=$PWD/target/debug/trial-node
  fi
  WORK=$(mktemp -d)
  export WORK TRIAL_NODE DATA=$WORK/data PORT=${PORT:-$2}
  export BOOTSTRAP=127.0.0.1:$PORT,127.0.0.1:$((PORT + 1)),127.0.0.1:$((PORT + 2))
  trap stop EXIT
  javac -nowarn -d "$WORK/classes" -cp "$jars/*" "$here/$1"
  for name in broker-1 broker-2 broker-3 controller-1 controller-2 controller-3; do node start "$name"; done
  python3 "$here/../asking.py" create ready || { node logs; exit 1; }
}
stop() {
  local status=$?
  cat "$WORK"/*.pid 2>/dev/null | xargs -r kill -9 2>/dev/null || true
  if [ "$status" = 0 ]; then rm -rf "$WORK"; else echo "the logs and the brokers' data are in $WORK" >&2; fi
}
node() { "$here/../node" "$@"; }
# Becomes a program of Java that logs warnings. Its properties and its class follow.
java_with() {
  exec java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xmx256m -Dorg.slf4j.simpleLogger.defaultLogLevel=warn \
    -cp "$WORK/classes:$jars/*" "$@"
}
