"""Transactions of the Python clients. What differs between them is in a class that each client's program has:

    create(topic, replicas)     creates a topic with three partitions; returns the leader of each
    send(topic, values, partition)      sends values without a transaction
    read(topic, committed)      the values from the beginning to the end, partition by partition
    producer(id)                a transactional producer with the methods `begin`, `send` as above, `commit`, `abort`, and
                                `offsets(member)`, which adds the positions of a member of a group
    member(group, topic)        a member of a group with the methods `take(count)`, which returns values, `committed`, which
                                returns the offset of each partition, 0 if there is none, and `close`
    fenced                      the error of a producer that was replaced
    finds_coordinators          whether a producer goes on after its coordinator has died
"""

import asking
from trying import expect, kill, node, together, topic, tries


def many(text):
    return [b"%s %d" % (text.encode(), n) for n in range(5)]


def tried(client, name):
    """Tries everything. Each feature has a topic of its own."""
    prefix = topic(f"{name}-transactions")

    def created(feature):
        client.create(f"{prefix}-{feature}", 3)
        return f"{prefix}-{feature}"

    def produces():
        to = created("produced")
        producer = client.producer(to)
        for nth in range(3):
            producer.begin()
            for partition in range(3):
                producer.send(to, many(f"{partition} {nth}"), partition)
            producer.commit()
        # The next transaction begins once the markers of this one are written.
        producer.begin()
        producer.send(to, many("open"), 1)
        expect(client.read(to, True), [value for n in range(9) for value in many(f"{n // 3} {n % 3}")])
        producer.abort()

    def aborts():
        to = created("aborted")
        producer = client.producer(to)
        for text in ("kept", "gone", "also kept"):
            producer.begin()
            producer.send(to, many(text), 0)
            if text == "gone":
                producer.abort()
            else:
                producer.commit()
        producer.begin()
        producer.send(to, many("open"), 1)
        expect(client.read(to, True), many("kept") + many("also kept"))
        expect(client.read(to, False), many("kept") + many("gone") + many("also kept") + many("open"))
        producer.abort()

    def isolated():
        to = created("isolated")
        producer = client.producer(to)
        producer.begin()
        producer.send(to, many("open"), 0)
        # What comes later waits, too: a partition is read in order.
        client.send(to, many("later"), 0)
        expect((client.read(to, True), client.read(to, False)), ([], many("open") + many("later")))
        producer.commit()
        producer.begin()
        producer.send(to, many("next"), 0)
        expect(client.read(to, True), many("open") + many("later"))
        producer.abort()

    def fences():
        to = created("fenced")
        zombie = client.producer(to)
        zombie.begin()
        zombie.send(to, many("zombie"), 0)
        # It aborts the transaction of the first instance.
        producer = client.producer(to)
        producer.begin()
        producer.send(to, many("successor"), 0)
        try:
            zombie.commit()
        except client.fenced:
            producer.commit()
        else:
            raise AssertionError("the first instance has committed")
        producer.begin()
        producer.send(to, many("open"), 1)
        expect(client.read(to, True), many("successor"))
        producer.abort()

    def offsets():
        source, target = created("input"), created("output")
        for partition in range(3):
            client.send(source, many(f"{partition}"), partition)
        producer = client.producer(target)
        for commits in (False, True):
            member = client.member(source, source)
            producer.begin()
            producer.send(target, member.take(15), 0)
            producer.offsets(member)
            if commits:
                producer.commit()
            else:
                producer.abort()
            # The next transaction begins once this one is complete.
            producer.begin()
            producer.send(target, many("open"), 1)
            expect(member.committed(), [5, 5, 5] if commits else [0, 0, 0])
            producer.abort()
            member.close()
        expect(sorted(client.read(target, True)), client.read(source, True))

    def coordinator_dies():
        to = f"{prefix}-prepared"
        leaders = client.create(to, 1)
        producer = client.producer(to)
        coordinator = asking.coordinator_of(to, 1)
        # The only broker with the partition is paused, so the marker is not written before the coordinator dies.
        partition, leader = next(it for it in leaders.items() if it[1] != coordinator)
        producer.begin()
        producer.send(to, many("prepared"), partition)
        expect(node("pause", leader).wait(), 0)
        producer.commit()
        killed = kill(coordinator)
        expect(node("resume", leader).wait(), 0)
        producer.begin()
        producer.send(to, many("next"), partition)
        expect(client.read(to, True), many("prepared"))
        producer.abort()
        expect(killed.wait(), 0)

    together({
        "transactional produce": produces, "transaction aborted": aborts, "read committed": isolated,
        "second instance fences the first": fences, "offsets in a transaction": offsets,
    })
    if client.finds_coordinators:
        tries("coordinator killed before the markers", coordinator_dies)
    else:
        print("coordinator killed before the markers|-", flush=True)
