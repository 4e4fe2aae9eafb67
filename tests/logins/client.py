"""A minimal Kafka client that logs in and sends one request."""

import socket
import ssl
import struct
from dataclasses import dataclass

HOST = "127.0.0.1"
METADATA, SASL_HANDSHAKE, SASL_AUTHENTICATE = 3, 17, 36


@dataclass
class Login:
    tls: bool = False
    certificate: str = ""
    # With cipher suites, in OpenSSL's names, the client speaks only TLS 1.2.
    tls12: str = ""
    verifies: bool = True
    mechanism: str = ""
    message: str = ""

    def outcome(self, port: int) -> str:
        """A server that cannot be reached, or that hangs, raises an error: that is no refusal."""
        with socket.create_connection((HOST, port), 60) as plain:
            context = self.context() if self.tls or self.certificate or self.tls12 else None
            try:
                with context.wrap_socket(plain) if context else plain as connection:
                    minutes = round(self.authenticate(connection) / 60_000) if self.mechanism else 0
                    call(connection, METADATA, bytes(4))
            except ConnectionError, ssl.SSLError:
                return "refused"
        # The session of a token depends on the clock.
        return f"accepted for {minutes} min" if 0 < minutes < 10 else "accepted"

    def context(self) -> ssl.SSLContext:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations("ca.crt")
        context.check_hostname = False
        context.verify_mode = ssl.CERT_REQUIRED if self.verifies else ssl.CERT_NONE
        context.set_ciphers(f"{self.tls12 or 'DEFAULT'}:@SECLEVEL=0")
        if self.tls12:
            context.maximum_version = ssl.TLSVersion.TLSv1_2
        if self.certificate:
            context.load_cert_chain(f"{self.certificate}.pem")
        return context

    def authenticate(self, connection: socket.socket) -> int:
        """Returns the session's lifetime in milliseconds."""
        name, message = self.mechanism.encode(), self.message.encode()
        if any(call(connection, SASL_HANDSHAKE, struct.pack(">h", len(name)) + name)[:2]):
            raise ConnectionError
        response = call(connection, SASL_AUTHENTICATE, struct.pack(">i", len(message)) + message)
        # OAUTHBEARER reports its error in a message, without an error code.
        if any(response[:2]) or b"status" in response:
            raise ConnectionError
        return int.from_bytes(response[-8:], "big")


def call(connection: socket.socket, api: int, body: bytes) -> bytes:
    """Sends version 1 of a request, and returns the body of the response."""
    frame = struct.pack(">hhih", api, 1, 0, 0) + body
    connection.sendall(struct.pack(">i", len(frame)) + frame)
    received = b""
    while len(received) < 4 + int.from_bytes(received[:4], "big"):
        if not (more := connection.recv(4096)):
            raise ConnectionError
        received += more
    return received[8:]
