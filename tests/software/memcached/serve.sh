#!/bin/sh
python http_service.py "$LISTEN" 8080 &
exec memcached --listen="$LISTEN"
