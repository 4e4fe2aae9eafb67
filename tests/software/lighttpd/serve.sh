#!/bin/sh
exec lighttpd -D -f lighttpd.conf -m "$PREFIX/usr/lib/lighttpd"
