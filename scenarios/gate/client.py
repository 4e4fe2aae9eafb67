"""A small Kafka client for orders-0, with planted bugs. Those of the witnesses show only after a fault.

usage: python3 client.py consume|produce [BUG or HABIT]
"""

import socket
import struct
import sys
import time

MODE = sys.argv[2] if len(sys.argv) > 2 else ""
PRODUCE, FETCH, LIST_OFFSETS, METADATA, OFFSET_COMMIT, OFFSET_FETCH = (0, 3), (1, 4), (2, 1), (3, 1), (8, 2), (9, 1)
FIND_COORDINATOR, JOIN, HEARTBEAT, LEAVE, SYNC, INIT_PRODUCER_ID = (10, 0), (11, 2), (12, 0), (13, 0), (14, 0), (22, 0)
OFFSET_OUT_OF_RANGE, MESSAGE_TOO_LARGE, ILLEGAL_GENERATION, UNKNOWN_MEMBER_ID, REBALANCE_IN_PROGRESS = 1, 10, 22, 25, 27
LATEST, EARLIEST = -1, -2


def pack(form: str, *numbers: int) -> bytes:
    return struct.pack(">" + form, *numbers)


def text(value: bytes, size: str = "h") -> bytes:
    return pack(size, len(value)) + value


GROUP, TOPICS = text(b"ledger"), pack("i", 1) + text(b"orders")
PARTITION = TOPICS + pack("ii", 1, 0)


class KafkaError(OSError):
    """Its argument is the error code."""


class Response:
    def __init__(self, rest: bytes) -> None:
        self.rest = rest

    def skip(self, size: int) -> Response:
        self.rest = self.rest[size:]
        return self

    def number(self, size: int) -> int:
        value = int.from_bytes(self.rest[:size], "big", signed=True)
        self.skip(size)
        return value

    def text(self, size: int = 2) -> bytes:
        length = max(self.number(size), 0)
        value = self.rest[:length]
        self.skip(length)
        return value

    def check(self) -> Response:
        if code := self.number(2):
            raise KafkaError(code)
        return self


class Connection:
    def __init__(self, host: bytes = b"") -> None:
        self.host = host
        self.socket: socket.socket | None = None

    def call(self, api: tuple[int, int], body: bytes) -> Response:
        self.socket = self.socket or socket.create_connection((self.host.decode(), 9092), 2)
        self.socket.settimeout(15 if api in (JOIN, SYNC) else 2)
        try:
            self.socket.sendall(text(pack("hhi", *api, 0) + text(socket.gethostname().encode()) + body, "i"))
            with self.socket.makefile("rb") as stream:
                if frame := stream.read(int.from_bytes(stream.read(4), "big")):
                    return Response(frame[4:])
            raise ConnectionResetError
        except OSError:
            self.socket = None
            raise


def find_leader() -> Connection:
    it, hosts = Connection(b"kafka").call(METADATA, TOPICS), {}
    for _ in range(it.number(4)):
        node = it.number(4)
        hosts[node] = it.text()
        it.skip(4).text()
    it.skip(8).check().text()
    return Connection(hosts.get(it.skip(5).check().skip(4).number(4), b"kafka"))


class Consumer:
    def __init__(self) -> None:
        self.leader, self.coordinator = Connection(), Connection()
        self.member, self.generation, self.position = b"", -1, -1
        self.owns = self.has_failed = self.must_reset = False

    def identity(self) -> bytes:
        return GROUP + pack("i", self.generation) + text(self.member)

    def join(self) -> None:
        protocols = text(b"consumer") + pack("i", 1) + text(b"first") + text(pack("h", 0) + TOPICS + pack("i", 0), "i")
        it = self.coordinator.call(JOIN, GROUP + pack("ii", 6000, 10_000) + text(self.member) + protocols)
        generation, _, _, self.member = it.skip(4).check().number(4), it.text(), it.text(), it.text()
        first = sorted((it.text(), it.text(4))[0] for _ in range(it.number(4)))[:1]
        shares = b"".join(text(member) + text(pack("h", 0) + PARTITION + pack("i", 0), "i") for member in first)
        it = self.coordinator.call(
            SYNC, GROUP + pack("i", generation) + text(self.member) + pack("i", len(first)) + shares
        )
        # BUG(keeps_partition): a rebalance revokes nothing.
        self.owns = bool(it.check().text(4)) or (self.owns and MODE == "keeps_partition")
        it = self.coordinator.call(OFFSET_FETCH, GROUP + PARTITION).skip(len(PARTITION))
        committed, _, _ = it.number(8), it.text(), it.check()
        self.generation, self.position = generation, max(committed, 0)

    def coordinate(self) -> None:
        try:
            if not self.coordinator.host:
                self.coordinator = Connection(Connection(b"kafka").call(FIND_COORDINATOR, GROUP).check().skip(4).text())
            if self.generation < 0:
                self.join()
            self.coordinator.call(HEARTBEAT, self.identity()).check()
            # BUG(commits_ahead): takes the position for the last record that it has read.
            offset = self.position + (self.has_failed and MODE == "commits_ahead")
            # BUG(hoards): neither processes what it has fetched, nor fetches again.
            if self.owns and not (MODE == "hoards" and self.position > 100):
                self.coordinator.call(
                    OFFSET_COMMIT, self.identity() + pack("q", -1) + PARTITION + pack("qh", offset, 0)
                )
        except OSError as error:
            if error.args in [(ILLEGAL_GENERATION,), (UNKNOWN_MEMBER_ID,), (REBALANCE_IN_PROGRESS,)]:
                self.generation, self.member = -1, b"" if error.args == (UNKNOWN_MEMBER_ID,) else self.member
            # BUG(keeps_coordinator): looks the coordinator up only once.
            elif MODE != "keeps_coordinator" or not self.member:
                self.coordinator = Connection()

    def seek(self, timestamp: int) -> None:
        it = self.leader.call(LIST_OFFSETS, pack("i", -1) + PARTITION + pack("q", timestamp))
        self.position = it.skip(len(PARTITION)).check().skip(8).number(8)

    def fetch(self) -> bool:
        try:
            self.leader = self.leader if self.leader.host else find_leader()
            if self.must_reset:
                self.seek(LATEST if MODE == "resets" else EARLIEST)
                self.must_reset = False
            it = self.leader.call(
                FETCH, pack("iiiib", -1, 0, 0, 1 << 20, 1) + PARTITION + pack("qi", self.position, 1 << 20)
            )
            it.skip(4 + len(PARTITION)).check().skip(16)
            batches = Response(it.skip(16 * max(it.number(4), 0)).text(4))
            # BUG(refetches): drops every response.
            while batches.rest and not (self.has_failed and MODE == "refetches"):
                self.position = batches.number(8) + Response(batches.text(4)).skip(11).number(4) + 1
        except OSError as error:
            # BUG(resets): takes every error for an invalid offset.
            self.has_failed, self.must_reset = True, MODE == "resets" or error.args == (OFFSET_OUT_OF_RANGE,)
            # BUG(keeps_leader): looks the leader up only once.
            self.leader = self.leader if MODE in ("keeps_leader", "spins", "hammers") else Connection()
            return False
        return True


def consume() -> None:
    it = Consumer()
    for turn in range(90 if MODE in ("stalls", "keeps_leader", "stops_heartbeats") else 10**6):
        # BUG(stops_heartbeats), BUG(stalls): an error ends a part of the work.
        if not (it.has_failed and MODE == "stops_heartbeats"):
            it.coordinate()
        # BUG(hammers): insists on an offset that does not exist.
        for _ in range(150 if turn == 15 and MODE == "hammers" else 0):
            it.position, it.must_reset = 10**6, False
            it.fetch()
        # Correct habits that look like bugs.
        is_paused = (MODE == "pauses" and 10 <= turn < 150) or (MODE == "seeks_to_end" and 10 <= turn < 15)
        is_paused |= MODE == "hoards" and it.position > 100
        if turn == 15 and MODE == "seeks_to_end":
            it.seek(LATEST)
        if turn in (15, 18) and MODE == "peeks":
            it.position = it.position + 1 if turn == 15 else 0
            it.fetch()
        if turn == 15 and MODE in ("leaves", "closes"):
            if MODE == "leaves":
                it.coordinator.call(LEAVE, GROUP + text(it.member))
            else:
                it = Consumer()
            time.sleep(1e6)
        if it.owns and not is_paused and not (it.has_failed and MODE == "stalls"):
            # BUG(spins): makes all its attempts at once.
            has_fetched = any(it.fetch() for _ in range(150 if MODE == "spins" else 1))
            if not has_fetched and MODE == "spins":
                it.leader = Connection()
        time.sleep(0.5)


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = (crc >> 1) ^ (0x82F63B78 * (crc & 1))
    return crc ^ 0xFFFFFFFF


def with_varint(value: bytes) -> bytes:
    size = 2 * len(value)
    return bytes([size] if size < 128 else [size % 128 + 128, size // 128]) + value


def batch(value: bytes, producer: int, sequence: int) -> bytes:
    now, record = int(time.time() * 1000), bytes([0, 0, 0, 1]) + with_varint(value) + b"\0"
    body = pack("hiqqqhii", 0, 0, now, now, producer, 0, sequence, 1) + with_varint(record)
    return pack("q", 0) + text(pack("ibI", -1, 2, crc32c(body)) + body, "i")


def produce() -> None:
    leader, producer, sequence = find_leader(), -1, 0
    while producer < 0:
        time.sleep(0.5)
        producer = leader.call(INIT_PRODUCER_ID, pack("hi", -1, 0)).skip(6).number(8)
    for number in range(30):
        records = batch(b"%d" % number * (1000 if number == 5 else 1), producer, sequence)
        while True:
            time.sleep(0.5)
            try:
                leader = leader if leader.host else find_leader()
                leader.call(PRODUCE, pack("hhi", -1, -1, 1000) + PARTITION + text(records, "i")).skip(
                    len(PARTITION)
                ).check()
                # BUG(forgets_sequence): does not count one batch.
                sequence += not (MODE == "forgets_sequence" and number == 9)
                break
            except OSError as error:
                # BUG(reuses_sequence): takes every error for a rejection.
                if error.args == (MESSAGE_TOO_LARGE,) or MODE == "reuses_sequence":
                    break
                # BUG(stalls): an error ends its work.
                time.sleep(1e6 if MODE == "stalls" else 0)
                leader = Connection()


{"consume": consume, "produce": produce}[sys.argv[1]]()
