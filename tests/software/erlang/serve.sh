#!/bin/sh
# Debian's script `erl` sets these for /usr/lib/erlang.
ROOTDIR=$PREFIX/usr/lib/erlang
BINDIR=$(echo "$ROOTDIR"/erts-*/bin)
export ROOTDIR BINDIR EMU=beam PROGNAME=erl ESCRIPT_EMULATOR="$BINDIR/erlexec"
exec "$BINDIR/escript" shop.erl
