"""A program gets what Compose would give its container: texts, hooks and parts of volumes."""

from pathlib import Path

import pytest
from composing import Project


@pytest.fixture
def project(tmp_path: Path) -> Project:
    return Project(tmp_path)


def log_of(project, name, code=0):
    words = ["--set", "require=[]", "--set", "nemesis=null", "--set", 'phases={"chaos":"1s","settle":"1s"}']
    told = project.trial("run", "shop", *words, "--out", "out", code=code)
    return told if code else (project.folder / f"out/latest/logs/{name}.log").read_text()


def test_imported_text_is_no_placeholder(project):
    services = """\
  worker:
    image: alpine
    command: [sh, show.sh, "{nth}", "{{name}}", "$${bootstrap}", "{${WORD}}", "{nam}"]
    environment:
      FORMAT: "{asctime} {name} {message}"
      KEYS: "{security}/{env:OUTER}"
      NEAR: "{game}"
      OUTER: ${OUTER}
    healthcheck: { test: [CMD, sh, -c, '[ "$$0" != worker ]', "{name}"], interval: 1s }
  typed: { image: alpine, environment: { OWN: "{name}" } }
"""
    files = {
        ".env": "WORD=abcd\nOUTER=o{nth}",
        "show.sh": 'echo "$@" "$FORMAT $KEYS $NEAR $OUTER" | tr a-z A-Z; exec sleep 1000',
    }
    project.write(services, files).new("--run", "typed=sh -c 'echo is {name} $OWN; exec sleep 1000'")
    shown = "{NTH} {{NAME}} ${BOOTSTRAP} {ABCD} {NAM} {ASCTIME} {NAME} {MESSAGE} {SECURITY}/{ENV:OUTER} {GAME} O{NTH}"
    assert shown in log_of(project, "worker")
    assert "is typed {name}" in (project.folder / "out/latest/logs/typed.log").read_text()


HOOKS = """\
  api:
    image: alpine
    command: sh -c 'cat /data/steps; exec sleep 1000'
    environment: { STEP: first }
    volumes: ["data:/data"]
    pre_start:
      - command: sh -c 'sleep 3; printf "$$STEP " >/data/steps'
      - { command: [sh, -c, 'echo $$STEP >>/data/steps; exit CODE'], environment: [STEP=second] }
volumes: { data: }
"""


def test_the_hooks_of_pre_start_run_first_and_in_order(project):
    project.write(HOOKS.replace("CODE", "0")).new("--stack")
    assert "first second" in log_of(project, "api")
    assert "there is no program to run" in project.new("--force", "--without", "api", code=2)


def test_a_failing_hook_fails_the_run(project):
    project.write(HOOKS.replace("CODE", "3")).new("--stack")
    assert "api-pre-start-2" in log_of(project, "api", code=1)


@pytest.mark.parametrize(("subpath", "code", "shown"), [("part", 0, "inner"), ("missing", 1, "the volume at /part")])
def test_a_subpath_is_a_part_of_its_volume(project, subpath, code, shown):
    services = f"""\
  init: {{ image: alpine, command: "sh -c 'mkdir /all/part; echo inner >/all/part/f'", volumes: ["data:/all"] }}
  api:
    image: alpine
    command: sh -c 'cat /part/f; exec sleep 1000'
    depends_on: {{ init: {{ condition: service_completed_successfully }} }}
    volumes: [{{ type: volume, source: data, target: /part, volume: {{ subpath: {subpath} }} }}]
volumes: {{ data: }}
"""
    project.write(services).new("--stack")
    assert shown in log_of(project, "api", code)


def test_unread_keys_are_named_and_the_name_of_the_project_is_no_secret(project):
    services = """\
    post_start: [{ command: make-topics }]
  api:
    image: alpine
    command: sleep 1000
    environment: { GROUP: "${COMPOSE_PROJECT_NAME}-workers" }
    deploy: { resources: { limits: { cpus: 2 } } }
    labels: [a=b]
    read_only: false
name: shop
"""
    project.write(services, {"more.yaml": "networks:\n  default: { name: outer }"})
    told = project.new("more.yaml", "--stack")
    assert "broker: `post_start` is not read" in told
    assert "api: `deploy.resources.limits.cpus` is not read" in told
    assert told.count("is not read") == 2
    assert project.nodes()["api"]["env"] == {"GROUP": "shop-workers"}
