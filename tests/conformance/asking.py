"""Asks a cluster with nothing but sockets, for clients that cannot.

    asking.py create TOPIC        three partitions, three replicas; waits for the brokers, and then as `settled` does
    asking.py settled TOPIC       waits until each broker lists all brokers, and the topic with leaders and full ISRs
    asking.py coordinator GROUP   prints the number of the broker that looks after it
    asking.py transactions ID     the same for a transactional id
    asking.py operator USER       allows the user to describe and change the settings of brokers

With SECURE it connects as admin: see secured.py.
"""

import os
import socket
import struct
import sys
import time
from collections.abc import Callable

import secured

# In seconds.
PATIENCE = 120


def string(text):
    return struct.pack(">h", len(text)) + text.encode()


def exchange(peer: socket.socket, key: int, version: int, body: bytes) -> bytes:
    """The response to a request, without the correlation id."""
    frame = struct.pack(">hhi", key, version, 1) + string("asking") + body
    peer.sendall(struct.pack(">i", len(frame)) + frame)
    with peer.makefile("rb") as stream:
        return stream.read(struct.unpack(">i", stream.read(4))[0])[4:]


def connected(host: str, port: int) -> socket.socket:
    peer = socket.create_connection((host, port), 10)
    if secured.protocol():
        peer = secured.tls_context("admin").wrap_socket(peer, server_hostname=host)
    if secured.protocol() == "SASL_SSL":
        plain = f"\0admin\0{secured.password_of('admin')}".encode()
        # SaslHandshake and SaslAuthenticate. Both responses begin with the error.
        for key, version, body in ((17, 1, string("PLAIN")), (36, 0, struct.pack(">i", len(plain)) + plain)):
            if error := struct.unpack_from(">h", exchange(peer, key, version, body))[0]:
                sys.exit(f"admin cannot authenticate: error {error}")
    return peer


def one_that_answers(key, version, body, addresses: str = ""):
    """What the first broker that answers says, without the correlation id; none if none does."""
    for address in (addresses or os.environ["BOOTSTRAP"]).split(","):
        host, port = address.rsplit(":", 1)
        try:
            with connected(host, int(port)) as peer:
                return exchange(peer, key, version, body)
        except (OSError, struct.error):
            continue
    return None


def ask(key, version, body):
    """What the first broker that answers says, without the correlation id."""
    answer = one_that_answers(key, version, body)
    if answer is None:
        sys.exit("no broker answers")
    return answer


def wait_while(obstacle: Callable[[], str | None]) -> None:
    end = time.monotonic() + PATIENCE
    while why := obstacle():
        if time.monotonic() > end:
            sys.exit(f"after {PATIENCE} s: {why}")
        time.sleep(0.2)


def create(topic):
    body = struct.pack(">i", 1) + string(topic) + struct.pack(">ihii", 3, 3, 0, 0) + struct.pack(">ib", 30_000, 0)

    def obstacle() -> str | None:
        if (answer := one_that_answers(19, 2, body)) is None:
            return "no broker answers"
        # Throttle time, one topic: its name and the error.
        error = struct.unpack_from(">h", answer, 4 + 4 + 2 + len(topic))[0]
        return None if error in (0, 36) else f"{topic} is not created: error {error}"

    wait_while(obstacle)
    settled(topic)


def settled(topic: str) -> None:
    addresses = os.environ["BOOTSTRAP"].split(",")

    def obstacle() -> str | None:
        for address in addresses:
            brokers, partitions = metadata(topic, address)
            is_whole = partitions and all(leader >= 0 and isr == replicas for leader, replicas, isr in partitions)
            if brokers < len(addresses) or not is_whole:
                return f"{address} lists {brokers} brokers, and for {topic} (leader, replicas, in sync): {partitions}"
        return None

    wait_while(obstacle)


def operator(user: str) -> None:
    # One ACL: the cluster, by its literal name; the user, from any host; AlterConfigs, which implies DescribeConfigs.
    body = struct.pack(">ib", 1, 4) + string("kafka-cluster") + b"\3" + string(f"User:{user}") + string("*") + b"\x0b\3"
    # Throttle time, one result: its error.
    if error := struct.unpack_from(">h", ask(30, 1, body), 4 + 4)[0]:
        sys.exit(f"error {error}")


def coordinator_of(name, kind):
    """The broker that coordinates a group (kind 0) or a transactional id (kind 1)."""
    for _ in range(60):
        answer = ask(10, 1, string(name) + struct.pack(">b", kind))
        # Throttle time, the error and its message, which may be missing.
        error, length = struct.unpack_from(">hh", answer, 4)
        if error == 0:
            return struct.unpack_from(">i", answer, 8 + max(length, 0))[0]
        time.sleep(0.5)
    sys.exit(f"error {error}")


def coordinator(group):
    print(coordinator_of(group, 0))


def transactions(transactional_id):
    print(coordinator_of(transactional_id, 1))


def metadata(topic: str, addresses: str = "") -> tuple[int, list[tuple[int, int, int]]]:
    """The number of brokers, and for each partition its leader and the numbers of replicas and of those in sync."""
    answer = one_that_answers(3, 0, struct.pack(">i", 1) + string(topic), addresses)
    if answer is None:
        return 0, []
    (brokers,), at = struct.unpack_from(">i", answer), 4
    for _ in range(brokers):
        # A broker: its number, host and port.
        at += 4 + 2 + struct.unpack_from(">h", answer, at + 4)[0] + 4
    # One topic: its error and name, and its partitions: error, number, leader, replicas, in-sync replicas.
    at += 4 + 2 + 2 + len(topic)
    (count,), at = struct.unpack_from(">i", answer, at), at + 4
    partitions = []
    for _ in range(count):
        leader, replicas = struct.unpack_from(">ii", answer, at + 2 + 4)
        at += 2 + 4 + 4 + 4 + 4 * replicas
        (isr,) = struct.unpack_from(">i", answer, at)
        at += 4 + 4 * isr
        partitions.append((leader, replicas, isr))
    return brokers, partitions


def leaders(topic):
    """How many partitions of a topic have a leader, as the first broker that answers knows."""
    return sum(leader >= 0 for leader, _, _ in metadata(topic)[1])


if __name__ == "__main__":
    {it.__name__: it for it in (create, settled, coordinator, transactions, operator)}[sys.argv[1]](sys.argv[2])
