"""`trace export --as pcap` as tshark reads it, and the conversation with Apache Kafka."""

import subprocess
from decimal import Decimal
from pathlib import Path

from test_conversation import OUTAGE, Run, check_relay

EPOCH = 1_767_225_600


def exported(run: Run, options: str = "") -> bytes:
    run.output(f"trace export --as pcap -o it.pcap {options}")
    assert not tshark(run, "tcp.analysis.flags || tcp.checksum.status != 1 || ip.checksum.status != 1")
    return (run.folder / "it.pcap").read_bytes()


def tshark(run: Run, chosen: str, field: str = "frame.time_epoch") -> list[str]:
    checks = ["-o", "tcp.check_checksum:TRUE", "-o", "ip.check_checksum:TRUE"]
    typed = ["tshark", "-n", "-r", "it.pcap", *checks, "-Y", chosen, "-T", "fields", "-e", field]
    return subprocess.run(typed, cwd=run.folder, capture_output=True, text=True, check=True).stdout.split()


def test_tshark_sees_each_error_at_the_time_of_its_event(tmp_path: Path) -> None:
    run = Run(tmp_path, "loops")
    assert b"swordfish" not in exported(run)
    times = [it["at"] for it in run.messages("response") if it["api"] == "OFFSET_FOR_LEADER_EPOCH"]
    assert len(times) == 40
    assert [(Decimal(it) - EPOCH) * 10**9 for it in tshark(run, "kafka.error == 75")] == times
    exported(run, "--from 8s --to 10s")
    assert len(tshark(run, "kafka.error == 75")) == sum(8e9 <= it <= 10e9 for it in times)


def test_tshark_sees_the_handshake_the_reset_and_the_refusals(tmp_path: Path) -> None:
    run = Run(tmp_path, "reconnects", faults=OUTAGE)
    assert exported(run) == exported(run)
    syn, ack, reset = 2, 16, 4
    flags = [int(it, 16) for it in tshark(run, "tcp.len == 0", "tcp.flags")]
    assert flags == [syn, syn | ack, ack, reset | ack, *[syn, reset | ack] * 5]


def test_frames_under_tls_are_plain_and_have_no_password(tmp_path: Path) -> None:
    security = {"clients": {"protocol": "SASL_SSL", "mechanism": "PLAIN"}}
    run = Run(tmp_path, "relays classic {security}", security=security)
    check_relay(run)
    password = (tmp_path / "target/trial/latest/files/password").read_bytes()
    captured = exported(run)
    assert b"invoice invoice" in captured
    assert password not in captured + run.output("trace show --format jsonl").encode()
    assert tshark(run, "kafka.api_key == 0 && tcp.segment.count == 2")


def test_apache_kafka_gives_the_same_fields_and_a_capture(tmp_path: Path) -> None:
    run = Run(tmp_path, "relays consumer", "--on kafka")
    check_relay(run)
    exported(run)
    assert "copy" in tshark(run, "kafka.api_key == 26", "kafka.transactional_id")
