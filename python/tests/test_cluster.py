"""The fixture `kafka`, and the program that the package has."""

import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest
from confluent_kafka import KafkaError, Producer
from kafka_trial import Cluster, ClusterError, UnusedFaultWarning


@pytest.mark.kafka(topics={"orders": 2})
@pytest.mark.parametrize("turn", range(2))
def test_each_test_has_a_new_cluster(kafka, turn):
    assert kafka.topics() == ["orders"]
    kafka.create_topic("payments", config={"unclean.leader.election.enable": True})
    assert kafka.topics() == ["orders", "payments"]
    assert kafka.who("leader:orders-1")[0].startswith("broker-")
    assert kafka.who("coordinator:billing")[0].startswith("broker-")


@pytest.mark.kafka(topics=["orders"])
def test_settle_undoes_every_fault(kafka):
    kafka.cut("broker-1", "clients", one_way=True)
    kafka.delay("broker-2", "clients", 0.02)
    kafka.slow_disk("broker-3", 0.005)
    kafka.next("Heartbeat", "REBALANCE_IN_PROGRESS", times="all", group="my shop", broker="leader:orders-0")
    leader = kafka.who("leader:orders-0")
    assert kafka.crash("leader:orders-0") == leader
    kafka.pause("controller:standby")
    faults = ["cut broker-1 > clients", "broker-2 > clients 20ms", "5ms", "my shop", "down", "paused"]
    assert [it for it in faults if it not in kafka.status()] == []
    with pytest.warns(UnusedFaultWarning, match="Heartbeat"):
        kafka.settle()
    status = kafka.status()
    assert [it for it in faults if it in status] == []
    assert "without a leader: 0; with a short ISR: 0" in status
    # The former leader has been out of the ISR, so another broker leads.
    assert kafka.who("leader:orders-0") != leader


@pytest.mark.kafka(brokers=1, topics=["orders"])
def test_a_client_gets_the_error_of_next(kafka):
    kafka.next("Produce", "INVALID_RECORD", topic="orders", partition=0)
    errors, producer = [], Producer({"bootstrap.servers": kafka.bootstrap})
    for _ in range(2):
        producer.produce("orders", b"x", on_delivery=lambda error, _: errors.append(error and error.code()))
        producer.flush(30)
    assert errors == [KafkaError.INVALID_RECORD, None]


@pytest.mark.kafka(brokers=1, topics=["orders"])
@pytest.mark.parametrize("end", ["clear", "close"])
def test_only_a_fault_without_a_hit_is_reported(kafka, end):
    kafka.next("Produce", "CORRUPT_MESSAGE", topic="order")
    kafka.next("Produce", "INVALID_RECORD", topic="orders", times=5)
    producer = Producer({"bootstrap.servers": kafka.bootstrap})
    producer.produce("orders", b"x")
    producer.flush(30)
    with pytest.warns(UnusedFaultWarning, match="topic=order CORRUPT_MESSAGE") as caught:
        getattr(kafka, end)()
        kafka.close()
    assert ["INVALID_RECORD" in str(it.message) for it in caught] == [False]


@pytest.mark.kafka(brokers=1, topics=["orders"])
def test_mistakes_are_named(kafka):
    with pytest.raises(ClusterError, match="did you mean `broker-1`"):
        kafka.crash("borker-1")
    with pytest.raises(ClusterError, match="exists already"):
        kafka.create_topic("orders")
    with pytest.raises(ValueError, match="one word"):
        kafka.create_topic("a\nquit")
    with pytest.raises(ClusterError, match=r"(?s)exit code 2.*log\.retention\.mss"):
        Cluster(config={"log.retention.mss": 1})
    kafka.close()
    with pytest.raises(ClusterError, match="has ended"):
        kafka.status()


def test_the_cluster_ends_with_a_test_that_is_killed(tmp_path):
    # Without controllers, an orderly shutdown would take 30 s.
    code = "import kafka_trial as t; c = t.Cluster(); c.crash('all:controllers'); print(flush=True); input()"
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-c", code], env={**os.environ, "TMPDIR": str(tmp_path)}, **pipes) as test:
        test.stdout.readline()
        assert len(list(tmp_path.iterdir())) == 1
        test.send_signal(signal.SIGKILL)
    until = time.monotonic() + 20
    while list(tmp_path.iterdir()):
        assert time.monotonic() < until
        time.sleep(0.02)


@pytest.mark.parametrize("typed", ["trial", "kafka-trial", "python -m kafka_trial"])
def test_a_report_names_the_program_as_it_was_typed(typed, tmp_path):
    path = {"PATH": str(Path(sys.executable).parent)}
    words = [*typed.split(), "run", "outages/power-loss", "--trace", "none"]
    run = subprocess.run(words, env=path, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert run.returncode == 1
    assert f"  {typed} remedy outages/power-loss" in run.stdout
