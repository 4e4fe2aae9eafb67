"""The verdicts about defaults and public bugs of other client libraries."""

import json
import os
import subprocess
from pathlib import Path


def build(name, folder):
    for words in (["vet"], ["build", "-buildvcs=false", "-o", folder / "app"]):
        subprocess.run(["go", *words, f"./{name}"], cwd=Path(__file__).parent / "go", check=True)


def test_the_default_search_finds_the_loss_of_kafka_go_without_verify(folder):
    def trial(*words):
        return subprocess.run([os.environ["TRIAL"], *words], cwd=folder, capture_output=True, text=True, check=False)

    build("kafka-go", folder)
    for name, command, code in [("default", "./app", 1), ("fixed", "./app all", 0)]:
        assert trial("new", name, "--program", command).returncode == 0
        found = trial("fuzz", name, "--base=1", "--seeds=20", "--stop-after=1", "--shrink-time=0s", "--out=../out")
        assert (found.returncode, "sent with acks=0" in found.stdout) == (code, code == 1), found.stdout


def test_an_old_sarama_passes(trial, folder):
    build("sarama", folder)
    trial("./app", feed=False, require=["no_loss"]).expect("PASS", "app 20 acknowledged")


def test_a_stall_of_aiokafka_is_not_blamed_on_a_healthy_leader(trial, folder):
    # The latest release has the fix.
    install = ["pip", "install", "--quiet", "--target", folder, "aiokafka==0.12.0"]
    subprocess.run(install, env={**os.environ, "AIOKAFKA_NO_EXTENSIONS": "1"}, check=True)
    crash = {"id": "it", "when": {"at": "8s"}, "do": {"crash": {"node": "leader:__transaction_state-0"}}, "for": "60s"}
    result = trial("libraries.py keeps_a_dead_coordinator", faults=[crash], phases={"chaos": "70s", "settle": "20s"})
    result.expect("PASS but", "because unknown", "Failed connections of app to", without=["waited for a fetch"])


def test_the_fixed_example_survives_a_failed_offset_fetch(folder):
    example = Path(__file__).parents[2] / "examples/programs/python"
    scenario = json.loads((example / "mended.scenario.json").read_text())
    del scenario["nemesis"]
    error = {"node": "ledger", "api": "OFFSET_FETCH", "error": "NOT_COORDINATOR", "count": 1}
    faults = [{"id": "it", "when": {"at": "0s"}, "do": {"fail_request": error}, "for": "20s"}]
    (folder / "it.scenario.json").write_text(json.dumps({**scenario, "folder": str(example), "faults": faults}))
    ended = subprocess.run([os.environ["TRIAL"], "run", "it"], cwd=folder, capture_output=True, text=True, check=False)
    assert ended.returncode == 0, ended.stdout + ended.stderr
