"""An HTTP server that handles each path in its own way, and prints what it does."""

import socket
import sys
import threading
import time

RESPONSES = {
    "chunked": b"HTTP/1.1 103 Hints\r\n\r\nHTTP/1.1 201 \r\nTransfer-Encoding: chunked\r\n\r\n"
    b'3\r\n{"i\r\n5;x=y\r\nd":7}\r\n0\r\nTrailer: 1\r\n\r\n',
    "unframed": b'HTTP/1.0 200 OK\r\n\r\n{"number":7}',
    "truncated": b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nabc",
    "other": b"-ERR unknown command\r\n",
}


def serve(client: socket.socket) -> None:
    with client:
        if not (request := client.recv(65536)):
            return
        kind = request.split()[1].decode().split("/")[1]
        print(sys.argv[1], "serves", kind, flush=True)
        for start in range(0, len(RESPONSES[kind]), 7):
            try:
                client.sendall(RESPONSES[kind][start : start + 7])
            except OSError:
                return
            time.sleep(0.002)


server = socket.create_server(("", 8000))
while True:
    threading.Thread(target=serve, args=(server.accept()[0],)).start()
