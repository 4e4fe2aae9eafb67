#!/bin/sh
# Starts at 5 s. A certificate expires at 10 s, and is rotated at 20 s. The argument has the words in which kcat must report the expiry.
connect() { kcat -b "$BOOTSTRAP" -L -t numbers -m 2 2>&1; }

connect || echo "FAIL a client is refused before the expiry"
kcat -b "$BOOTSTRAP" -C -t numbers -c 1 -q >/tmp/read &
(sleep 10 && echo late) | kcat -b "$BOOTSTRAP" -P -t numbers &
sleep 7
said=$(connect) && echo "FAIL a new client is served after the expiry"
echo "$said"
echo "$said" | grep -q "$1" || echo "FAIL kcat does not say '$1'"
sleep 4
grep -q late /tmp/read || echo "FAIL the clients that had connected before the expiry do not go on"
sleep 5
connect || echo "FAIL a client is refused after the rotation"
touch done
