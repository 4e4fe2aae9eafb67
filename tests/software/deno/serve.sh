#!/bin/sh
DENO_NO_UPDATE_CHECK=1 exec deno run --allow-env --allow-net="$LISTEN:8080" --allow-read="$HOME" --allow-write="$HOME" shop.ts
