"""The tests of test_port.py, on Apache Kafka."""

from test_port import RESTART, UNDER_LOAD, brokers_in_responses


def test_kafka_lists_a_restarted_broker_in_its_first_response(trial):
    assert brokers_in_responses(trial, "run --on kafka", RESTART) == [3, 3]


def test_the_first_response_of_a_new_kafka_has_a_broker(trial):
    assert brokers_in_responses(trial, "run --on kafka", UNDER_LOAD) in ([1], [2], [3])
