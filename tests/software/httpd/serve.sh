#!/bin/sh
# After a crash, the old pid may belong to another process.
rm -f "$HOME/httpd.pid"
exec apache2 -d "$PREFIX/usr/lib/apache2" -f "$PWD/httpd.conf" -D FOREGROUND
