"""The users of a secure cluster, read from the files that `trial serve` has made."""

from __future__ import annotations

import ssl
from dataclasses import dataclass, field
from pathlib import Path


@dataclass(frozen=True)
class Credentials:
    """What a client of any library needs to connect as one user. What the listener does not ask for is `None`."""

    protocol: str
    """The `security.protocol`."""
    username: str
    mechanism: str | None
    password: str | None = field(repr=False)
    token: str = field(repr=False)
    """A signed token for OAUTHBEARER."""
    ca_file: str | None
    cert_file: str | None
    key_file: str | None

    def ssl_context(self) -> ssl.SSLContext | None:
        """The `ssl_context` for aiokafka and kafka-python."""
        if self.ca_file is None:
            return None
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(self.ca_file)
        if self.cert_file is not None:
            context.load_cert_chain(self.cert_file, self.key_file)
        return context


@dataclass(frozen=True)
class Users:
    """The users that a cluster has made, and the folder of their files."""

    names: list[str]
    folder: Path | None

    def config(self, user: str) -> dict[str, str]:
        """The settings of a user, by librdkafka's keys."""
        return dict(line.split("=", 1) for line in self._read(user, "conf").splitlines())

    def credentials(self, user: str) -> Credentials:
        config = self.config(user)
        return Credentials(
            protocol=config["security.protocol"],
            username=user,
            mechanism=config.get("sasl.mechanism"),
            password=config.get("sasl.password"),
            token=self._read(user, "token").strip(),
            ca_file=config.get("ssl.ca.location"),
            cert_file=config.get("ssl.certificate.location"),
            key_file=config.get("ssl.key.location"),
        )

    def _read(self, user: str, ending: str) -> str:
        if self.folder is None:
            raise ValueError('the cluster has made no users: start it with secure="SASL_SSL"')
        if user not in self.names:
            raise ValueError(f"no user {user!r}: there are {', '.join(self.names)}")
        return (self.folder / f"{user}.{ending}").read_text(encoding="utf-8")
