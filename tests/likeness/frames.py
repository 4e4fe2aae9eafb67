"""Kafka's requests as bytes, for loads that must cost their sender next to nothing.

Each has the newest version without tagged fields, one topic and one partition.
"""

import dataclasses
import gzip
import random
import socket
import struct
import sys
import time

import clusters


@dataclasses.dataclass
class Request:
    """A whole frame. `error_at` is the place of the error code in the body of its response."""

    name: str
    frame: bytes
    error_at: int


def string(text: str) -> bytes:
    return struct.pack(">h", len(text)) + text.encode()


NULL = struct.pack(">h", -1)
ONE = struct.pack(">i", 1)


def request(name: str, key: int, version: int, body: bytes, error_at: int) -> Request:
    frame = struct.pack(">hhi", key, version, 1) + string("load") + body
    return Request(name, struct.pack(">i", len(frame)) + frame, error_at)


def partition(topic: str) -> bytes:
    """A list of one topic with a list of one partition, up to the partition's number."""
    return ONE + string(topic) + ONE + struct.pack(">i", 0)


def varint(number: int) -> bytes:
    number, out = (number << 1) ^ (number >> 63), b""
    while number >= 0x80:
        number, out = number >> 7, out + bytes([number & 0x7F | 0x80])
    return out + bytes([number])


def crc32c(data: bytes) -> int:
    table = list(range(256))
    for _ in range(8):
        table = [it >> 1 ^ 0x82F63B78 * (it & 1) for it in table]
    crc = 0xFFFFFFFF
    for byte in data:
        crc = table[(crc ^ byte) & 0xFF] ^ crc >> 8
    return crc ^ 0xFFFFFFFF


def batch(records: int, size: int, compressed: bool = False) -> bytes:
    """A batch of records with values of `size` bytes. gzip makes them about five times smaller."""
    draw, encoded = random.Random(1), []
    for nth in range(records):
        value = draw.randbytes(size // 6).ljust(size, b".")
        record = b"\0\0" + varint(nth) + varint(-1) + varint(size) + value + b"\0"
        encoded.append(varint(len(record)) + record)
    content, now = b"".join(encoded), int(time.time() * 1000)
    rest = struct.pack(">hiqqqhii", int(compressed), records - 1, now, now, -1, -1, -1, records)
    rest += gzip.compress(content, 1) if compressed else content
    return struct.pack(">qiibI", 0, len(rest) + 9, -1, 2, crc32c(rest)) + rest


def create_topic(topic: str) -> Request:
    body = ONE + string(topic) + struct.pack(">ihiiib", 1, 1, 0, 0, 60_000, 0)
    return request("CREATE_TOPICS", 19, 4, body, 8 + len(string(topic)))


def produce(topic: str, records: bytes) -> Request:
    body = NULL + struct.pack(">hi", 1, 60_000) + partition(topic) + struct.pack(">i", len(records)) + records
    return request("PRODUCE", 0, 8, body, len(partition(topic)))


def fetch(topic: str, offset: int, most: int) -> Request:
    """The response has `most` bytes of records, or one batch if that is larger."""
    body = struct.pack(">iiiibii", -1, 500, 1, 50 << 20, 0, 0, -1) + partition(topic)
    body += struct.pack(">iqqii", -1, offset, -1, most, 0) + string("")
    return request("FETCH", 1, 11, body, 10 + len(partition(topic)))


def list_offsets(topic: str) -> Request:
    body = struct.pack(">ib", -1, 0) + partition(topic) + struct.pack(">iq", -1, -1)
    return request("LIST_OFFSETS", 2, 5, body, 4 + len(partition(topic)))


def metadata(topic: str) -> Request:
    # Before the topic's error: one broker without a rack, the cluster's id of 22 letters, and the controller.
    before = 8 + 4 + len(string(clusters.HOST)) + 4 + 2 + 24 + 4 + 4
    return request("METADATA", 3, 8, ONE + string(topic) + b"\0\0\0", before)


def find_coordinator(group: str) -> Request:
    return request("FIND_COORDINATOR", 10, 2, string(group) + b"\0", 4)


def join_group(group: str) -> Request:
    """A static member joins with its first request."""
    body = string(group) + struct.pack(">ii", 1_800_000, 60_000) + string("") + string("one") + string("load")
    return request("JOIN_GROUP", 11, 5, body + ONE + string("any") + struct.pack(">i", 0), 4)


def member_of(group: str, joined: bytes) -> bytes:
    """What the requests of a group's only member begin with. `joined` is the response to `join_group`."""
    leader_at = 10 + len(string("any"))
    (length,) = struct.unpack_from(">h", joined, leader_at)
    return string(group) + joined[6:10] + joined[leader_at : leader_at + 2 + length] + string("one")


def sync_group(member: bytes) -> Request:
    return request("SYNC_GROUP", 14, 3, member + struct.pack(">i", 0), 4)


def heartbeat(member: bytes) -> Request:
    return request("HEARTBEAT", 12, 3, member, 4)


def offset_commit(member: bytes, topic: str) -> Request:
    body = member + partition(topic) + struct.pack(">qi", 0, -1) + string("")
    return request("OFFSET_COMMIT", 8, 7, body, 4 + len(partition(topic)))


def offset_fetch(group: str, topic: str) -> Request:
    return request("OFFSET_FETCH", 9, 5, string(group) + partition(topic), 4 + len(partition(topic)) + 14)


class Connection:
    """A connection with one request at a time. With `rate` it reads only so many bytes a second."""

    def __init__(self, port: int, rate: int = 0) -> None:
        self.socket, self.rate, self.buffer = socket.socket(), rate, memoryview(bytearray(4 << 20))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if rate:
            # The Java consumer's receive.buffer.bytes.
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 64 << 10)
        self.socket.settimeout(300)
        self.socket.connect((clusters.HOST, port))

    def read(self, size: int) -> memoryview:
        began, got = time.monotonic(), 0
        while got < size:
            more = self.socket.recv_into(self.buffer[got:size])
            got += more or sys.exit("the broker has closed the connection")
            if self.rate:
                time.sleep(max(0, began + got / self.rate - time.monotonic()))
        return self.buffer[:size]

    def send(self, request: Request) -> None:
        self.socket.sendall(request.frame)

    def response(self, request: Request) -> tuple[int, memoryview]:
        """The error code and the body of the next response. The one after it overwrites the body."""
        body = self.read(struct.unpack(">i", self.read(4))[0])[4:]
        return struct.unpack_from(">h", body, request.error_at)[0], body

    def receive(self, request: Request) -> memoryview:
        """Ends the program if the request is refused: a refusal is other work than the one to be measured."""
        error, body = self.response(request)
        return sys.exit(f"{request.name} gets the error {error}") if error else body

    def ask(self, request: Request) -> memoryview:
        self.send(request)
        return self.receive(request)

    def insist(self, request: Request) -> bytes:
        """Repeats a request while the broker is not ready for it."""
        for _ in range(1_200):
            self.send(request)
            error, body = self.response(request)
            if not error:
                return bytes(body)
            time.sleep(0.1)
        sys.exit(f"{request.name} still gets the error {error}")
