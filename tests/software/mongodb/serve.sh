#!/bin/sh
mkdir -p "$HOME/data"
exec mongod --dbpath "$HOME/data" --bind_ip "$LISTEN" --unixSocketPrefix "$HOME" --wiredTigerCacheSizeGB 0.25 --quiet
