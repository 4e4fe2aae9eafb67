"""The test of test_port.py, on Apache Kafka."""

from test_port import brokers_in_responses


def test_kafka_lists_a_restarted_broker_in_its_first_response(trial):
    assert brokers_in_responses(trial, "run --on kafka") == [3, 3]
