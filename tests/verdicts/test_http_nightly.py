"""Listeners and HTTP nodes on Apache Kafka, and HTTPS from more languages. Needs Java, Maven, Node, curl and kcat."""

from pathlib import Path

from test_http import CLUSTER, load, printed, run, shell, stub


def test_on_kafka(folder: Path) -> None:
    topology = {**CLUSTER, "topics": [{"name": "orders"}], "listeners": [{"host": "events", "port": 29092}]}
    kcat = "kcat -b events:29092 -t orders"
    app = shell(f"curl -s -d 1 pay | {kcat} -P", f"{kcat} -C -c 1")
    text = run(folder, app, load(), stub(body="receipt\n"), words="run --on kafka", topology=topology)
    assert "PASS" in text
    assert "pay: 21 requests, 21 took effect" in text
    assert "receipt" in (folder / "../out/latest/logs/app.log").read_text()


def test_python_and_node_trust_a_stub(folder: Path) -> None:
    python = """python -c 'import urllib.request as it; print(it.urlopen("https://pay").read())'"""
    node = """node -e 'require("https").get("https://pay", it => it.on("data", it => console.log("" + it)))'"""
    text = run(folder, shell(python, node, "curl -s http://pay:443"), stub(https=True, body="answer-{seq}"))
    assert "Clients must use https" in text
    assert "answer-1" in printed(folder)
    assert "answer-2" in printed(folder)
