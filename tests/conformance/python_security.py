"""How a Python client authenticates, and how it is refused. The argument is the client's name.

The cluster is CREATES, where a SASL session lasts two seconds.
"""

import asyncio
import functools
import importlib.metadata
import logging.handlers
import sys
import time
from collections.abc import Callable
from typing import Any

import secured
from trying import CREATES, expect, topic, tries

CLIENT = sys.argv[1]
TOPIC = topic(f"{CLIENT}-security")
TIMEOUT = 30
PASSWORD_MECHANISMS = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512")
LONGER_THAN_A_SESSION = 2.5
# The times at which a client asked for its token.
token_requests: list[float] = []


def token() -> str:
    token_requests.append(time.monotonic())
    return secured.file("alice.token").read_text().strip()


def with_librdkafka(user: str, mechanism: str = "", password: str = "", records: int = 1, **more: Any) -> None:
    """Sends records, each in a session of its own, and raises the first error. So do the next two functions."""
    from confluent_kafka import KafkaException, Producer

    settings = secured.librdkafka(user) | {"bootstrap.servers": CREATES}
    if mechanism:
        settings = {key: value for key, value in settings.items() if not key.startswith("sasl.")}
        settings |= {"sasl.mechanisms": mechanism, "sasl.username": user, "sasl.password": password}
    if mechanism == "OAUTHBEARER":
        settings["oauth_cb"] = lambda _: (token(), time.time() + 3600, user)
    errors: list[Any] = []
    producer = Producer(settings | {"error_cb": errors.append, "message.timeout.ms": TIMEOUT * 1000} | more)
    for nth in range(records):
        time.sleep(LONGER_THAN_A_SESSION if nth else 0)
        producer.produce(TOPIC, b"x", on_delivery=lambda error, _: errors.append(error))
        while not errors:
            producer.poll(0.1)
        if error := errors.pop(0):
            raise KafkaException(error)


def keywords(user: str, mechanism: str, password: str) -> dict[str, Any]:
    chosen = {"sasl_mechanism": mechanism, "sasl_plain_password": password} if mechanism else {}
    return secured.pure_python(user) | chosen | {"bootstrap_servers": CREATES, "enable_idempotence": False}


def with_kafka_python(user: str, mechanism: str = "", password: str = "", records: int = 1, **more: Any) -> None:
    from kafka import KafkaProducer
    from kafka.net.sasl.oauth import AbstractTokenProvider

    provider = type("Provider", (AbstractTokenProvider,), {"token": staticmethod(token)})
    producer = KafkaProducer(**keywords(user, mechanism, password), sasl_oauth_token_provider=provider(), **more)
    try:
        for nth in range(records):
            time.sleep(LONGER_THAN_A_SESSION if nth else 0)
            producer.send(TOPIC, b"x").get(TIMEOUT)
    finally:
        producer.close(5)


def with_aiokafka(user: str, mechanism: str = "", password: str = "") -> None:
    from aiokafka import AIOKafkaProducer
    from aiokafka.abc import AbstractTokenProvider

    async def send() -> None:
        provider = type("Provider", (AbstractTokenProvider,), {"token": lambda _: asyncio.to_thread(token)})
        producer = AIOKafkaProducer(**keywords(user, mechanism, password), sasl_oauth_token_provider=provider())
        try:
            await producer.start()
            await producer.send_and_wait(TOPIC, b"x")
        finally:
            await producer.stop()

    asyncio.run(asyncio.wait_for(send(), TIMEOUT))


SENDERS: dict[str, Callable[..., None]] = {
    "confluent-kafka": with_librdkafka,
    "kafka-python": with_kafka_python,
    "aiokafka": with_aiokafka,
}
send = SENDERS[CLIENT]
# Some clients give the reason of a refusal only to their log.
log = logging.handlers.BufferingHandler(100_000)
logging.getLogger().addHandler(log)


def logged() -> str:
    return "\n".join(record.getMessage() for record in log.buffer)


def refused(reason: str, *arguments: str, **more: Any) -> None:
    """Fails unless the client is refused, and names this reason."""
    log.flush()
    try:
        send(*arguments, **more)
    except Exception as error:
        if reason not in f"{error!r} {error} {logged()}":
            raise
    else:
        raise AssertionError("it was taken")


def wrong_password() -> None:
    for mechanism in PASSWORD_MECHANISMS:
        refused("Authentication failed", "alice", mechanism, "wrong")


def authenticates_again() -> None:
    """Without retries, a record is lost if the broker closes the connection because its session has ended."""
    if CLIENT == "confluent-kafka":
        logger = logging.getLogger("librdkafka")
        logger.setLevel(logging.DEBUG)
        send("alice", records=3, retries=0, debug="broker", logger=logger)
        expect(logged().count("UP -> REAUTH") >= 2, True)
    else:
        send("alice", "OAUTHBEARER", records=3, retries=0)
        expect(time.monotonic() - token_requests[-1] < LONGER_THAN_A_SESSION, True)


print(f"version|{importlib.metadata.version(CLIENT)}")
denied = "TOPIC_AUTHORIZATION_FAILED" if CLIENT == "confluent-kafka" else "TopicAuthorizationFailedError"
tries("missing right", lambda: refused(denied, "bob"))
if secured.protocol() == "SASL_SSL":
    for mechanism in (*PASSWORD_MECHANISMS, "OAUTHBEARER"):
        tries(mechanism, functools.partial(send, "alice", mechanism, secured.password_of("alice")))
    tries("wrong password", wrong_password)
    if CLIENT == "aiokafka":
        print("authenticates again|-")
    else:
        tries("authenticates again", authenticates_again)
elif CLIENT == "confluent-kafka":
    no_key = {"ssl.key.location": None, "ssl.certificate.location": None}
    tries("no certificate", lambda: refused("alert", "alice", **no_key))
