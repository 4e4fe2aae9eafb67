"""The settings with which Python's clients connect to a cluster that was started with `--secure`.

SECURE is the cluster's protocol, SASL_SSL or SSL, and SECURITY its directory of certificates and users.
Without SECURE, all settings are empty.
"""

import os
import pathlib
import ssl
from typing import Any

MECHANISM = "SCRAM-SHA-512"


def protocol() -> str:
    return os.environ.get("SECURE", "")


def file(name: str) -> pathlib.Path:
    return pathlib.Path(os.environ["SECURITY"], name)


def properties(name: str) -> dict[str, str]:
    lines = file(name).read_text().splitlines()
    return dict(line.split("=", 1) for line in lines if "=" in line and not line.startswith("#"))


def password_of(user: str) -> str:
    return properties("users.properties")[user]


def tls_context(user: str) -> ssl.SSLContext:
    context = ssl.create_default_context(cafile=file("ca.pem"))
    if protocol() == "SSL":
        context.load_cert_chain(file(f"{user}.pem"))
    return context


def librdkafka(user: str = "alice") -> dict[str, Any]:
    """The settings that the cluster has written for the user."""
    return properties(f"{user}.conf") if protocol() else {}


def pure_python(user: str = "alice") -> dict[str, Any]:
    """For kafka-python and aiokafka, which have the same keywords."""
    if not protocol():
        return {}
    settings = {"security_protocol": protocol(), "ssl_context": tls_context(user)}
    if protocol() == "SASL_SSL":
        settings |= {"sasl_mechanism": MECHANISM, "sasl_plain_username": user, "sasl_plain_password": password_of(user)}
    return settings
