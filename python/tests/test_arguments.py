"""What markers ask of a cluster: topics, settings, security and a schema registry."""

import json
import socket
from urllib.request import urlopen

import pytest
from confluent_kafka import KafkaError, KafkaException, Producer
from confluent_kafka.admin import AdminClient, ConfigResource
from kafka_trial import Cluster, ClusterError

pytestmark = pytest.mark.kafka(brokers=1, topics={"orders": 2})


def produce(config: dict[str, str]) -> list[int | None]:
    errors: list[int | None] = []
    producer = Producer(config)
    producer.produce("orders", b"x", on_delivery=lambda error, _: errors.append(error and error.code()))
    producer.flush(30)
    return errors


@pytest.mark.kafka(config={"log.retention.ms": 1, "log.roll.ms": 1, "num.partitions": 4}, options=["--secure"])
class Base:
    pass


@pytest.mark.kafka(config={"log.retention.ms": 2, "log.roll.ms": 70000})
class TestMarkers(Base):
    @pytest.mark.kafka(topics=["orders", "payments"], config={"log.retention.ms": 60000}, options=["--secure=SSL"])
    @pytest.mark.kafka(brokers=3)
    @pytest.mark.parametrize("brokers", [pytest.param(2, marks=pytest.mark.kafka(brokers=2))])
    def test_they_add_up_and_the_nearest_wins(self, kafka: Cluster, brokers: int) -> None:
        admin = AdminClient(kafka.client_config())
        metadata = admin.list_topics(timeout=30)
        assert {name: len(it.partitions) for name, it in metadata.topics.items()} == {"orders": 2, "payments": 1}
        assert (len(metadata.brokers), kafka.credentials().protocol) == (brokers, "SSL")
        (described,) = admin.describe_configs([ConfigResource("broker", "1")]).values()
        values = [described.result()[key].value for key in ("log.retention.ms", "log.roll.ms", "num.partitions")]
        assert values == ["60000", "70000", "4"]


@pytest.mark.kafka(config={"delete.topic.enable": False, "log.cleaner.threads": 2, "log.cleaner.enable": True})
def test_controllers_get_their_settings_and_tuning_is_noted(kafka: Cluster) -> None:
    admin = AdminClient(kafka.client_config())
    with pytest.raises(KafkaException, match="TOPIC_DELETION_DISABLED"):
        admin.delete_topics(["orders"])["orders"].result()
    assert "note: --config log.cleaner.threads: accepted, and has no effect in Trial" in kafka.notes


@pytest.mark.kafka(config={"max.connections": 3})
def test_a_limit_of_connections_spares_the_controllers(kafka: Cluster) -> None:
    assert produce(kafka.client_config()) == [None]


@pytest.mark.parametrize(
    ("key", "value", "why"),
    [
        ("delete.topic.enabled", "true", "did you mean `delete.topic.enable`"),
        ("log.claener.threads", "1", "did you mean `log.cleaner.threads`"),
        ("delete.topic.enable", "maybe", "expected .*, not `maybe`"),
        ("log.cleaner.enable", "false", "only the value `true`"),
        ("create.topic.policy.class.name", "shop.Policy", "does not simulate"),
        ("ssl.client.auth", "required", "needs --secure"),
    ],
)
def test_a_setting_that_matters_is_not_ignored(key: str, value: str, why: str) -> None:
    with pytest.raises(ClusterError, match=f"--config {key}: .*{why}"):
        Cluster(config={key: value})


@pytest.mark.parametrize("protocol", ["SASL_SSL", "SSL", "SASL_PLAINTEXT"])
def test_each_user_has_its_permissions(protocol: str) -> None:
    with Cluster(brokers=1, topics=["orders"], secure=protocol) as kafka:
        assert produce(kafka.client_config("alice")) == [None]
        assert produce(kafka.client_config("bob")) == [KafkaError.TOPIC_AUTHORIZATION_FAILED]
        with pytest.raises(ValueError, match="there are admin, alice, bob"):
            kafka.credentials("eve")


@pytest.mark.kafka(secure=True, config={"ssl.client.auth": "required"})
def test_the_ssl_context_has_the_authority_and_the_certificate(kafka: Cluster) -> None:
    alice, (host, port) = kafka.credentials("alice"), kafka.bootstrap.split(":")
    context = alice.ssl_context()
    assert context and alice.cert_file and alice.password and alice.password not in repr(alice)
    with context.wrap_socket(socket.create_connection((host, int(port)), 30), server_hostname=host) as stream:
        # ApiVersions v0 with the correlation id 7.
        stream.sendall(bytes.fromhex("0000000a 0012 0000 00000007 ffff"))
        assert stream.makefile("rb").read(10)[4:] == bytes.fromhex("00000007 0000")


@pytest.mark.kafka(schema_registry=True)
def test_the_registry_responds(kafka: Cluster) -> None:
    with urlopen(f"{kafka.schema_registry}/subjects") as response:
        assert json.load(response) == []


def test_a_missing_argument_is_named(kafka: Cluster) -> None:
    with pytest.raises(AttributeError, match="schema_registry=True"):
        print(kafka.schema_registry)
    with pytest.raises(ValueError, match="secure="):
        kafka.client_config("alice")
