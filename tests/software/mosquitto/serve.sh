#!/bin/sh
# Mosquitto saves at intervals and at its shutdown, so the scenario has no crash of the server.
cat >"$HOME/mosquitto.conf" <<END
listener 1883 $LISTEN
allow_anonymous true
persistence true
persistence_location $HOME/
connection_messages false
END
exec mosquitto -c "$HOME/mosquitto.conf"
