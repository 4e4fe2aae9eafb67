#!/bin/bash
# Kafka Connect with Debezium's connectors, in place of the images of Debezium and Confluent: with their variables, and with
# the plugins that are mounted in the plugin path. DEBEZIUM_CONNECTORS names the installed connectors that it loads.
. "${RECIPE_FOLDER:-$(dirname "$0")}/common.sh"

# install [VERSION OF DEBEZIUM [VERSION OF KAFKA]]
install() {
  local name
  from_maven lib org.apache.kafka:connect-{runtime,json,transforms,file,basic-auth-extension}:"${2:-4.3.1}" org.slf4j:slf4j-{api,simple}:2.0.20
  for name in debezium-connector-{postgres,mysql}; do
    from_maven "plugins/$name" "io.debezium:$name:${1:-3.7.1.Final}"
  done
  # The worker has these already, and would scan them again.
  for name in "$installed"/lib/*; do rm -f "$installed"/plugins/*/"${name##*/}"; done
  rm -f "$installed"/plugins/*/{connect,kafka-clients,slf4j-api}-*
}
use connect "$@"

if [ "${0##*/}" = confluent-hub ]; then
  for word; do
    [[ $word != [!/.-]*/*:* || $word = debezium/* ]] || fail "confluent-hub cannot download $word here: mount it in the plugin path"
  done
  exit
fi

declare -A settings
if [[ $IMAGE_NAME = cp-* ]]; then
  required=(CONNECT_{BOOTSTRAP_SERVERS,GROUP_ID,{CONFIG,OFFSET,STATUS}_STORAGE_TOPIC,{KEY,VALUE}_CONVERTER,REST_ADVERTISED_HOST_NAME})
  plugin_path=${CONNECT_PLUGIN_PATH:-/usr/share/java,/usr/share/confluent-hub-components}
  level=$CONNECT_LOG4J_ROOT_LOGLEVEL
else
  required=({CONFIG,OFFSET}_STORAGE_TOPIC)
  plugin_path=${CONNECT_PLUGIN_PATH:-${KAFKA_CONNECT_PLUGINS_DIR:-/kafka/connect}}
  level=$LOG_LEVEL
  KAFKA_HEAP_OPTS=${HEAP_OPTS:-$KAFKA_HEAP_OPTS}
  # Debezium's image begins with the file that comes with Kafka.
  settings=([status.storage.topic]=connect-status)
  for name in config offset status; do settings[$name.storage.replication.factor]=1; done
  # Its own variables win over those with CONNECT_, even if they are unset.
  json=org.apache.kafka.connect.json.JsonConverter
  export CONNECT_BOOTSTRAP_SERVERS=${BOOTSTRAP_SERVERS:-localhost:9092} CONNECT_GROUP_ID=${GROUP_ID:-1}
  export CONNECT_CONFIG_STORAGE_TOPIC=$CONFIG_STORAGE_TOPIC CONNECT_OFFSET_STORAGE_TOPIC=$OFFSET_STORAGE_TOPIC
  [ -z "$STATUS_STORAGE_TOPIC" ] || export CONNECT_STATUS_STORAGE_TOPIC=$STATUS_STORAGE_TOPIC
  export CONNECT_KEY_CONVERTER=${KEY_CONVERTER:-$json} CONNECT_VALUE_CONVERTER=${VALUE_CONVERTER:-$json}
  export CONNECT_REST_PORT=${REST_PORT:-8083} CONNECT_REST_ADVERTISED_PORT=${ADVERTISED_PORT:-8083}
  export CONNECT_REST_ADVERTISED_HOST_NAME=${ADVERTISED_HOST_NAME:-${HOST_NAME:-$HOSTNAME}}
  export CONNECT_OFFSET_FLUSH_INTERVAL_MS=${OFFSET_FLUSH_INTERVAL_MS:-60000} CONNECT_OFFSET_FLUSH_TIMEOUT_MS=${OFFSET_FLUSH_TIMEOUT_MS:-5000}
  export CONNECT_TASK_SHUTDOWN_GRACEFUL_TIMEOUT_MS=${SHUTDOWN_TIMEOUT:-10000}
fi
for name in "${required[@]}"; do [ -n "${!name}" ] || fail "$name is required"; done

settings[listeners]=http://:${CONNECT_REST_PORT:-8083}
for name in "${!CONNECT_@}"; do
  key=${name#CONNECT_}
  key=${key//_/.}
  # Confluent writes `-` as three underscores, and `_` as two.
  [[ $IMAGE_NAME != cp-* ]] || { key=${key//.../-} && key=${key//../_}; }
  [[ $key = LOG4J.* ]] || settings[${key,,}]=${!name}
done
# The interceptors and reporters of Confluent's Control Center are not installed, and change no record.
for key in "${!settings[@]}"; do
  [[ $key != @(*interceptor.classes|*metric.reporters) || ${settings[$key]} != io.confluent.+([!,]) ]] || unset "settings[$key]"
done

rm -rf /run/plugins
mkdir /run/plugins
IFS=', ' read -ra folders <<<"$plugin_path"
for folder in "${folders[@]%/}"; do
  for plugin in "$folder"/*; do
    # The jars in /usr/share/java are those of this machine.
    if [[ -d $plugin || -f $plugin && $plugin = *.jar && $folder != /usr/share/java ]]; then ln -sfn "$plugin" /run/plugins; fi
  done
done
own=$(find -L /run/plugins -name '*.jar')
# Scanning all classes is most of a start. Only a plugin without a manifest needs it.
[ -n "$own" ] || settings[plugin.discovery]=${settings[plugin.discovery]:-service_load}
for plugin in "$installed"/plugins/*; do
  name=${plugin##*/}
  if [[ $own != */$name-[0-9]* && ${DEBEZIUM_CONNECTORS:-$name} = *${name##*-}* ]]; then ln -sfn "$plugin" /run/plugins; fi
done
settings[plugin.path]=/run/plugins
for key in "${!settings[@]}"; do echo "$key=${settings[$key]//$'\n'/ }"; done >/run/connect.properties

read -ra options <<<"${KAFKA_HEAP_OPTS:--Xms256M -Xmx2G} $KAFKA_OPTS"
exec java "${options[@]}" "-Dorg.slf4j.simpleLogger.defaultLogLevel=${level:-INFO}" -Dorg.slf4j.simpleLogger.showThreadName=false \
  -cp "$installed/lib/*:/kafka/libs/*:${CLASSPATH:-/etc/kafka-connect/jars/*}" org.apache.kafka.connect.cli.ConnectDistributed /run/connect.properties
