#!/bin/sh
# Starts the service with the settings for TLS and SASL, under the names that Spring gives them.
sed 's/^/spring.kafka.properties./' "$SECURITY/client.properties" >/tmp/kafka.properties
exec "$@" --spring.config.additional-location=/tmp/kafka.properties
