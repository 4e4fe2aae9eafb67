"""Tests of the benchmark itself: of the programs without faults, and of the signatures with aimed faults."""

from pathlib import Path

from install import BenchmarkError
from measure import Experiment, Json, read_scenario

AIMED = read_scenario(Path(__file__).with_name("aimed.json"))


def without_nemesis(experiment: Experiment, version: str) -> Json:
    return {key: value for key, value in experiment.scenario(version).items() if key != "nemesis"}


def check_calm(experiment: Experiment, version: str) -> str:
    run = experiment.run(version, without_nemesis(experiment, version), "calm")
    if run.verdict != "pass":
        raise BenchmarkError(f"{run.verdict} without faults: {'; '.join(run.violations)}")
    return "passes without faults"


def check_aimed(experiment: Experiment, version: str) -> str:
    scenario = {**without_nemesis(experiment, version), **AIMED[experiment.bug.name]}
    scenario["topology"].setdefault("topics", []).extend(scenario.pop("topics", []))
    workload = scenario["workload"]
    workload[0].get("producer", {}).update(scenario.pop("feed", {}))
    program = {**workload.pop()["program"], "name": "app"}
    workload += [{"program": {**program, **it}} for it in scenario.pop("instances", [{}])]
    for number, fault in enumerate(scenario.get("faults", [])):
        fault["id"] = f"f{number}"
    failure = experiment.attribute(version, scenario, "aimed")
    if not failure:
        raise BenchmarkError("the aimed faults do not show the signature with the bad version alone")
    return failure.headline
