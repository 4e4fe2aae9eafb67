#!/bin/sh
mkdir -p logs
exec rsyslogd -n -iNONE -f "$PWD/rsyslog.conf" -M "$PREFIX/usr/lib/x86_64-linux-gnu/rsyslog"
