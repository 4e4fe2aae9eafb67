"""`http_service.py ADDRESS PORT` serves http_store.py, with a thread for each request and a file for each order."""

import os
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path


class Orders(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        order = self.rfile.read(int(self.headers["Content-Length"])).decode()
        with open(Path.home() / f"{Path(order).name}.order", "w") as file:
            print(order, file=file, flush=True)
            os.fsync(file)
        os.fsync(directory)
        self.respond(b"ok")

    def do_GET(self) -> None:
        self.respond(b"".join(file.read_bytes() for file in Path.home().glob("*.order")))

    def respond(self, body: bytes) -> None:
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


directory = os.open(Path.home(), os.O_RDONLY)
ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Orders).serve_forever()
