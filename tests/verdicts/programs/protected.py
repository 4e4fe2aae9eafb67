"""Keeps orders, and demands a token that PyJWT accepts. ISSUER, AUDIENCE and ROLE say which."""

import json
import os
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.request import urlopen

import jwt

ISSUER = os.environ["ISSUER"]
with urlopen(ISSUER.rstrip("/") + "/.well-known/openid-configuration") as response:
    DOCUMENT = json.load(response)
assert DOCUMENT["issuer"] == ISSUER, DOCUMENT["issuer"]
KEYS = jwt.PyJWKClient(DOCUMENT["jwks_uri"])
orders: list[object] = []


class Orders(BaseHTTPRequestHandler):
    def status(self) -> int:
        token = self.headers.get("Authorization", "").removeprefix("Bearer ")
        try:
            key = KEYS.get_signing_key_from_jwt(token)
            claims = jwt.decode(token, key, ["RS256"], issuer=ISSUER, audience=os.environ["AUDIENCE"])
        except jwt.PyJWTError:
            return 401
        return 403 if "ROLE" in os.environ and os.environ["ROLE"] not in claims["realm_access"]["roles"] else 200

    def respond(self, status: int, body: object) -> None:
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(body if status == 200 else {}).encode())

    def do_POST(self) -> None:
        order, status = json.loads(self.rfile.read(int(self.headers["Content-Length"]))), self.status()
        if status == 200:
            orders.append(order)
        self.respond(status, order)

    def do_GET(self) -> None:
        self.respond(self.status(), orders)


HTTPServer(("", 8000), Orders).serve_forever()
