#!/bin/sh -e
# Serves http_store.py through CGI, with a file for each order.
cd "$HOME"
if [ "$REQUEST_METHOD" = POST ]; then
  order=$(head -c "$CONTENT_LENGTH")
  file=./${order##*/}.order
  echo "$order" >"$file"
  sync "$file" .
  printf 'Status: 204\r\n\r\n'
else
  printf 'Content-Type: text/plain\r\n\r\n'
  cat ./*.order
fi
