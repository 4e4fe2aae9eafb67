"""The fixture `simulate`."""

import re
import subprocess

import pytest
from kafka_trial import SimulationFailed


def test_a_program_runs_with_the_python_of_the_test(simulate):
    assert "2 runs" in simulate("greeter", seeds=2, env={"GREETING": "hello"})


def test_a_failure_has_the_report_and_a_command_that_repeats_it(simulate):
    with pytest.raises(SimulationFailed, match=r"^greeter: not today\n") as failure:
        simulate("greeter", env={"GREETING": "FAIL not today"}, options=["--shrink-time=0s"])
    command = re.search(r"^ +replay +(.*)", str(failure.value), re.MULTILINE)[1]
    replay = subprocess.run(command, shell=True, capture_output=True, text=True, check=False)
    assert "identical to the recording" in replay.stdout


def test_a_repro_has_only_the_name_of_a_variable(simulate):
    with pytest.raises(SimulationFailed):
        simulate("greeter", env={"GREETING": "FAIL", "API_TOKEN": "swordfish"}, options=["--shrink-time=0s"])
    (repro,) = (simulate.out / "fuzz/latest/buckets").glob("*/repro.json")
    assert "API_TOKEN" in repro.read_text()
    assert "swordfish" not in repro.read_text()


def test_a_scenario_that_is_missing_fails_the_test(simulate):
    with pytest.raises(SimulationFailed, match="did you mean `leader-crash-mid-produce`"):
        simulate("leader-crash-mid-produc")
