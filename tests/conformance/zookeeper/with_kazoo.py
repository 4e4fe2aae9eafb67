"""What kazoo tries. Each function fails with an exception."""

import queue
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from ensemble import SERVERS, Ensemble, until
from kazoo import exceptions
from kazoo.client import KazooClient


@contextmanager
def client(ensemble: Ensemble, hosts: str = "") -> Iterator[KazooClient]:
    retry = {"max_tries": -1, "max_delay": 0.5}
    it = KazooClient(hosts or ensemble.connect, timeout=15, connection_retry=retry, command_retry=retry)
    it.start()
    try:
        yield it
    finally:
        it.stop()
        it.close()


def refused(error: type[Exception], call: Callable[[], object]) -> None:
    try:
        call()
    except error:
        return
    raise AssertionError(f"no {error.__name__}")


def words(ensemble: Ensemble) -> None:
    leader = ensemble.leader()
    assert [ensemble.word(nth, "ruok") for nth in SERVERS] == ["imok"] * 3
    assert sum("Mode: follower" in ensemble.word(nth, "stat") for nth in SERVERS) == 2
    figures = dict(line.split("\t") for line in ensemble.word(leader, "mntr").splitlines())
    assert (figures["zk_server_state"], figures["zk_synced_followers"]) == ("leader", "2"), figures
    with client(ensemble) as zk:
        assert zk.server_version() == (3, 8, 4)


def znodes(ensemble: Ensemble) -> None:
    with client(ensemble) as zk:
        assert zk.create("/k/a", b"one", makepath=True) == "/k/a"
        assert zk.set("/k/a", b"two", version=0).version == 1
        data, stat = zk.get("/k/a")
        assert (data, stat.dataLength, stat.mzxid > stat.czxid) == (b"two", 3, True)
        assert [zk.create("/k/n-", sequence=True) for _ in range(2)] == ["/k/n-0000000001", "/k/n-0000000002"]
        assert len(zk.get_children("/k")) == zk.exists("/k").numChildren == 3
        assert zk.get_acls("/k")[0][0].id.scheme == "world" and zk.sync("/k") == "/k"
        refused(exceptions.BadVersionError, lambda: zk.set("/k/a", b"", version=0))
        refused(exceptions.NodeExistsError, lambda: zk.create("/k/a"))
        refused(exceptions.NoNodeError, lambda: zk.create("/k/x/y"))
        refused(exceptions.NotEmptyError, lambda: zk.delete("/k"))
        zk.set("/k/a", bytes(900_000))
        assert len(zk.get("/k/a")[0]) == 900_000
        zk.delete("/k", recursive=True)
        assert zk.exists("/k") is None


def multi(ensemble: Ensemble) -> None:
    with client(ensemble) as zk:
        with zk.transaction() as both:
            both.create("/m", b"")
            both.set_data("/m", b"x")
        failing = zk.transaction()
        failing.create("/m/a", b"")
        failing.check("/m", 0)
        failing.delete("/m/a")
        kinds = [exceptions.RolledBackError, exceptions.BadVersionError, exceptions.RuntimeInconsistency]
        assert list(map(type, failing.commit())) == kinds
        assert zk.get_children("/m") == []


def watches(ensemble: Ensemble) -> None:
    events: queue.Queue[str] = queue.Queue()
    with client(ensemble) as zk:
        with client(ensemble) as other:
            zk.exists("/w", watch=lambda event: events.put(event.type))
            other.create("/w", ephemeral=True)
            assert events.get(timeout=10) == "CREATED"
            zk.get("/w", watch=lambda event: events.put(event.type))
            other.set("/w", b"1")
            other.set("/w", b"2")
            assert events.get(timeout=10) == "CHANGED"
            refused(exceptions.NoChildrenForEphemeralsError, lambda: other.create("/w/a"))
            zk.get_children("/w", watch=lambda event: events.put(event.type))
        # The ephemeral znode goes with its session. The second change has fired nothing.
        assert events.get(timeout=10) == "DELETED"


def lock(ensemble: Ensemble) -> None:
    def count() -> None:
        with client(ensemble) as zk:
            for _ in range(15):
                with zk.Lock("/lock"):
                    zk.sync("/count")
                    zk.set("/count", b"%d" % (int(zk.get("/count")[0]) + 1))

    with client(ensemble) as zk:
        zk.create("/count", b"0")
        threads = [threading.Thread(target=count) for _ in range(4)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        zk.sync("/count")
        assert zk.get("/count")[0] == b"60"


def all_killed(ensemble: Ensemble) -> None:
    with client(ensemble) as zk:
        zk.create("/mine", b"kept", ephemeral=True)
        session = zk.client_id[0]
        ensemble.restart(list(SERVERS))
        until("the session to go on", lambda: zk.connected)
        data, stat = zk.retry(zk.get, "/mine")
        assert (data, stat.ephemeralOwner, zk.client_id[0]) == (b"kept", session, session)


FEATURES = {
    "ruok, stat, mntr": words,
    "znodes, versions, errors": znodes,
    "multi": multi,
    "watches, ephemeral znodes": watches,
    "a lock among four clients": lock,
    "a session outlives kill -9 of all servers": all_killed,
}
