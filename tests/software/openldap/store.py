"""Orders as entries of a directory. LMDB syncs each transaction."""

import os
from contextlib import suppress

from ldap3 import LEVEL, NONE, Connection, Server
from ldap3.core.exceptions import LDAPEntryAlreadyExistsResult


def connect() -> Connection:
    server = Server(os.environ["SERVER"], 1389, get_info=NONE, connect_timeout=5)
    return Connection(server, "cn=ledger,o=shop", "ledger", raise_exceptions=True, receive_timeout=5)


def book(order: str) -> None:
    with connect() as connection, suppress(LDAPEntryAlreadyExistsResult):
        connection.add(f"cn={order},o=shop", "device")


def booked() -> list[str]:
    with connect() as connection:
        connection.search("o=shop", "(objectClass=device)", LEVEL, attributes=["cn"])
        return [entry["attributes"]["cn"][0] for entry in connection.response]
