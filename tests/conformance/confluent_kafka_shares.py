"""Share groups with librdkafka. As a program, this file is one member: it writes what it gets and what is confirmed."""

import collections
import contextlib
import os
import random
import signal
import subprocess
import sys
import time

from confluent_kafka import AcknowledgeType, KafkaException, Producer, ShareConsumer
from confluent_kafka.admin import AdminClient, NewTopic
from trying import CLUSTER, expect, node, topic

# One record in so many is released in every delivery.
POISON = 97
# The default of share.delivery.count.limit.
LIMIT = 5


def member(name: str, group: str, log: str) -> None:
    """Works until it is killed. A line of `log` has a time, `got` or `confirmed`, the value and its deliveries."""
    settings = {"group.id": group, "share.acknowledgement.mode": "explicit", "max.poll.records": 10}
    consumer = ShareConsumer(CLUSTER | settings)
    consumer.subscribe([name])
    with open(log, "a", buffering=1) as out:
        while True:
            try:
                got = [it for it in consumer.poll(0.2) if not it.error()]
                for it in got:
                    out.write(f"{time.monotonic()} got {int(it.value())} {it.delivery_count()}\n")
                    fails = int(it.value()) % POISON == 0
                    consumer.acknowledge(it, AcknowledgeType.RELEASE if fails else AcknowledgeType.ACCEPT)
                # A kill from outside could hit a record's last delivery before it is logged.
                if got:
                    with contextlib.suppress(FileNotFoundError):
                        os.remove(f"{log}.kill")
                        os.kill(os.getpid(), signal.SIGKILL)
                outcomes = consumer.commit_sync(10) if got else {}
            except KafkaException as error:
                print(error, file=sys.stderr)
                continue
            written = {it.partition for it, error in outcomes.items() if error is None}
            for it in (it for it in got if it.partition() in written):
                out.write(f"{time.monotonic()} confirmed {int(it.value())} {it.delivery_count()}\n")


def work(rounds: int) -> None:
    """Three members read two partitions, while a broker and a member are killed in each round."""
    name, dice = topic("shares"), random.Random(rounds)
    admin = AdminClient(CLUSTER)
    admin.create_topics([NewTopic(name, 2, 3)])[name].result()
    log = os.path.join(os.environ["DATA"], name)
    open(log, "w").close()
    command = [sys.executable, __file__, name, f"{name}-workers", log]
    members = [subprocess.Popen(command) for _ in range(3)]
    producer, sent = Producer(CLUSTER | {"enable.idempotence": True}), 0

    def lines() -> list[tuple[float, str, int, int]]:
        with open(log) as text:
            words = [line.split() for line in text if line.endswith("\n")]
        return [(float(at), what, int(value), int(count)) for at, what, value, count in words]

    def unfinished() -> set[int]:
        """A record whose member or leader was killed before the confirmation may be done all the same."""
        seen = lines()
        done = {value for _, _, value, count in seen if value % POISON or count == LIMIT}
        return set(range(sent)) - done

    try:
        for nth in range(rounds + 1):
            killing = node("kill", dice.randint(1, 3)) if nth else None
            for record in range(150):
                if killing and record == 100:
                    open(f"{log}.kill", "w").close()
                producer.produce(name, str(sent), partition=sent % 2)
                sent += 1
                time.sleep(0.01)
            if killing:
                end = time.monotonic() + 60
                while all(it.poll() is None for it in members) and time.monotonic() < end:
                    time.sleep(0.05)
                victim = [it.poll() for it in members].index(-signal.SIGKILL)
                members[victim] = subprocess.Popen(command)
                killing.wait()
            expect(producer.flush(60), 0)
            end = time.monotonic() + (90 if nth in (0, rounds) else 1.5)
            while unfinished() and time.monotonic() < end:
                time.sleep(0.2)
    finally:
        for it in members:
            it.kill()
            it.wait()
    expect(sorted(unfinished()), [])
    finished: dict[int, float] = {}
    again = []
    for at, what, value, count in sorted(lines()):
        if what == "got" and value in finished:
            again.append((value, round(at - finished[value], 3)))
        elif what == "confirmed" and (value % POISON or count == LIMIT):
            finished[value] = at
    expect(again, [])
    counts = collections.Counter(what for _, what, _, _ in lines())
    print(f"{rounds} rounds: {sent} records, {counts['got']} deliveries", file=sys.stderr)


if __name__ == "__main__":
    member(*sys.argv[1:])
