"""`trial new --from compose.yaml` says what each service became, and writes a scenario that runs."""

import json
import subprocess
from pathlib import Path
from typing import Any

import pytest
from composing import KAFKA, Project
from containers import Image, busybox

WORKER = """\
  worker:
    image: alpine
    command: sleep 1000
"""


@pytest.fixture
def project(tmp_path: Path) -> Project:
    return Project(tmp_path)


def test_each_service_is_accounted_for(project: Project) -> None:
    services = """\
  topics: { image: apache/kafka, command: kafka-topics.sh --create --topic orders --partitions 4, depends_on: [db] }
  ui: { image: provectuslabs/kafka-ui }
  metrics: { image: prom/prometheus }
  search: { image: "elasticsearch:8", command: test }
  extra: { image: alpine, profiles: [big] }
  registry: { image: confluentinc/cp-schema-registry, environment: { SCHEMA_REGISTRY_LISTENERS: "http://:8085" } }
  db: { image: "postgres:15", command: -c port=5433, container_name: pg, volumes: ["./old:/var/lib/postgresql/data"] }
  tables: { image: "postgres:15", command: psql -h db }
  api:
    build: .
    command: sh -c "exec no-such-server"
    environment: *kafka
    deploy: { replicas: 2 }
    restart: unless-stopped
    depends_on: [topics, tables]
    healthcheck: { test: "curl -fs localhost:8000/up || exit 1" }
"""
    told = project.write(services).new("--stack")
    for part in [
        "1 broker, 1 controller, 1 topic with 4 partitions",
        "broker broker-1, at broker:29092, localhost:19092",
        "topics topics: orders",
        "ui left out: a user interface",
        "metrics left out: monitoring",
        "search left out: the image elasticsearch:8 is not available here",
        "extra left out: COMPOSE_PROFILES=big",
        "$ bash shop.stack/postgres.sh -c port=5433",
        "MISSING: `no-such-server`",
    ]:
        assert part in told
    registry, db, tables, api = project.nodes().values()
    assert (registry["port"], db["hosts"], db["ready"]["run"][-1], tables["job"]) == (8085, ["pg"], "5433", True)
    assert "volumes" not in db
    after = ["db:started", "tables:started"]
    assert (api["count"], api["after"], api["restart"], api["may_fail"]) == (2, after, "always", True)
    assert api["ready"] == {"http": "http://localhost:8000/up", "every": "30s", "timeout": "30s", "retries": 3}


def test_without_an_option_for_stacks_no_command_starts(project: Project) -> None:
    assert "worker left out: `--stack`" in project.write(WORKER).new()
    assert list(project.nodes()) == ["p1", "c"]


def test_a_built_service_runs_from_its_sources(project: Project) -> None:
    services = """\
  prepare: { image: alpine, command: [sh, -c, "echo orders >/shared/topic"], volumes: ["shared:/shared"] }
  worker:
    build: { context: worker, target: last, args: [PORT=29092] }
    depends_on: { prepare: { condition: service_completed_successfully } }
    volumes: ["shared:/app/shared"]
volumes: { shared: }
"""
    dockerfile = """\
FROM debian AS first
WORKDIR /src
COPY . .
FROM debian AS last
ARG PORT=1
ENV PATH=/nowhere \\
    BROKER="broker:${PORT}"
WORKDIR /app
COPY --from=first /src/out/*.sh main.sh
ENTRYPOINT ["./main.sh"]
CMD ["/app/booked"]
FROM last
CMD false
"""
    script = 'exec kcat -Cuq -b "$BROKER" -t "$(cat shared/topic)" -o beginning >>"$1"'
    project.write(services, {"worker/Dockerfile": dockerfile, "worker/out/book-1.sh": script, "o.json": '{"id": 1}'})
    project.new("--feed", "orders", "o.json", "--arrives-file", "worker=/app/booked", "--exactly-once", "--in-order")
    project.run()
    crash = {"id": "crash", "when": {"at": "10s"}, "do": {"crash": {"node": "worker"}}, "for": "1s"}
    assert "FAIL inputs_arrive" in project.run(crash, code=1)


def test_other_endings_and_the_wait_reach_the_scenario(project: Project) -> None:
    words = "--feed in --arrives-topic out --containing PAID --or-containing VOID --or-topic dead --within 6m"
    told = project.write(WORKER).new(*words.split())
    assert "in the topic out with `PAID`, or with `VOID`, or in the topic dead" in told
    [entry] = project.scenario()["verify"]["arrives"]
    assert (entry["or"], entry["within"]) == ([{"containing": "VOID"}, {"topic": "dead"}], "6m")


def test_an_application_on_the_host_finds_the_published_ports(project: Project) -> None:
    server = """\
import os, socket
listener = socket.create_server(("127.0.0.1", 8000))
os.system("kcat -L -b localhost:19092")
while True:
    with listener.accept()[0] as client, socket.create_connection(("localhost", 8080)) as pay:
        request = client.recv(9999)
        assert request.count(b"Content-Type") == 1 and b"urlencoded" in request and request.endswith(b"&b=c")
        pay.sendall(request)
        client.sendall(pay.recv(9999))
"""
    project.write('  pay: { image: some/payments, ports: ["8080:80"] }', {"app.py": server})
    form = ["localhost:8000/orders", "a={id}&b=c", "--header", "Content-Type: application/x-www-form-urlencoded"]
    project.new("--program", "python -S app.py", "--post", *form, "--arrives-stub", "pay")
    assert project.nodes()["app"]["localhost"] == {"8080": "pay:80"}
    assert "arrived" in project.run()
    told = project.trial("check", "shop", "--set", 'workload[1].program.localhost={"1":"pey:80"}', code=2)
    assert "there is no host `pey`" in told


def test_secrets_reach_the_program_and_nothing_else(project: Project) -> None:
    services = """\
  worker:
    image: alpine
    command: sh check.sh --password hush-1 ${LICENSE}
    env_file: private.env
    environment: { DB_PASSWORD: 'hush-3 "x"', URL: "postgres://shop:hush-4@db/shop", LEVEL: debug }
    healthcheck: { test: [CMD, sh, probe.sh, --token=hush-6] }
"""
    files = {
        ".env": "LICENSE=hush-2Xy9",
        "private.env": "STRIPE=hush-5Xy9\nTOPIC=orders",
        "check.sh": 'echo "$2 $3 $DB_PASSWORD $URL $STRIPE" | tee /dev/stderr | tr h H; exec sleep 1000',
        "probe.sh": '[ "$1" = --token=hush-6 ]',
    }
    assert "hush" not in project.write(services, files).new("--stack") + json.dumps(project.scenario())
    assert project.nodes()["worker"]["env"] == {"LEVEL": "debug"}
    project.trial("run", "shop", "--set", "require=[]", "--set", "nemesis=null", "--out", "out")
    log = (project.folder / "out/latest/logs/worker.log").read_text()
    assert 'HusH-1 HusH-2Xy9 HusH-3 "x" postgres://sHop:HusH-4@db/sHop HusH-5Xy9' in log
    assert "hush" not in log
    secrets = project.folder / "shop.stack/secrets/worker.env"
    assert secrets.parent.stat().st_mode & 0o077 == 0
    subprocess.run(["git", "init", "-q"], cwd=project.folder, check=True)
    subprocess.run(["git", "check-ignore", "-q", secrets], cwd=project.folder, check=True)
    secrets.unlink()
    assert "worker.env cannot be read" in project.trial("run", "shop", code=2)


@pytest.mark.parametrize(
    ("option", "schema"),
    [
        ("avro", '{"type": "record", "name": "O", "fields": [{"name": "id", "type": "long"}]}'),
        ("protobuf", 'syntax = "proto3"; message O { int64 id = 1; }'),
    ],
)
def test_a_feed_is_encoded_for_the_registry(project: Project, option: str, schema: str) -> None:
    project.write("  registry: { image: confluentinc/cp-schema-registry }", {"schema": schema})
    relay = "relay=kcat -Cuq -b $BOOTSTRAP -t in -c 20 -D @@@@ | kcat -P -b $BOOTSTRAP -t out -D @@@@"
    project.new("--feed", "in", f"--{option}", "schema", "--run", relay, "--topic", "out:2", "--arrives-topic", "out")
    assert project.nodes()["feed"]["input"] == {option: "schema"}
    assert [it["partitions"] for it in project.scenario()["topology"]["topics"]] == [2, 1]
    assert "/id" in project.new(
        "--force", "--feed", "in", '{"id": "x{id}"}', f"--{option}", "schema", "--run", relay, code=2
    )


def test_an_available_image_runs(project: Project) -> None:
    services = """\
  worker:
    build: .
    user: "5"
    working_dir: /tmp
    secrets: [word]
secrets: { word: { environment: WORD } }
name: team
"""
    config: dict[str, Any] = {
        "Cmd": ["sh", "-c", "echo $(id -u) $PWD $(cat /run/secrets/word) | tee up; exec sleep 1000"],
        "Healthcheck": {"Test": ["CMD", "cat", "up"], "Interval": 10**9, "Retries": 7},
        "StopSignal": "SIGHUP",
    }
    docker = f"""#!/bin/sh
case "$*" in
  'image inspect team-worker') echo '{json.dumps([{"Id": "sha256:12", "Config": config}])}';;
  'image save -o '*) /bin/cp stored "$4";;
  *) exit 1
esac"""
    project.write(services, {"docker": docker, ".env": "WORD=hush"})
    (project.folder / "docker").chmod(0o755)
    (project.folder / "stored").write_bytes(Image(busybox(), **config).archive())
    project.env = {"PATH": str(project.folder), "TRIAL_IMAGE_TOOL": "docker", "TRIAL_IMAGE_CACHE": "cache"}
    assert "Dockerfile cannot be read" in project.new("--no-images", code=2)
    assert "$ echo $(id -u)" in project.new("--stack")
    assert project.nodes()["worker"]["ready"] == {"run": ["cat", "up"], "every": "1s", "timeout": "30s", "retries": 7}
    assert project.nodes()["worker"]["stop_signal"] == "SIGHUP"
    project.trial("run", "shop", "--set", "require=[]", "--set", "nemesis=null", "--out", "out")
    assert "5 /tmp hush" in (project.folder / "out/latest/logs/worker.log").read_text()


def test_a_service_logs_in_with_the_password_of_the_scenario(project: Project) -> None:
    services = """\
      KAFKA_SASL_ENABLED_MECHANISMS: PLAIN
  worker: { image: alpine, command: sh read.sh, environment: { SASL_USERNAME: shop, SASL_PASSWORD: hush } }
"""
    script = """exec kcat -Cuq -b broker:29092 -t in -X security.protocol=sasl_plaintext -X sasl.mechanism=PLAIN \\
        -X sasl.username=$SASL_USERNAME -X sasl.password=$SASL_PASSWORD >out"""
    project.write(services, {"read.sh": script}, start=KAFKA.replace("T:PLAIN", "T:SASL_PLAIN"))
    assert "SASL_PLAINTEXT" in project.new("--feed", "in", "--arrives-on", "worker=cat out")
    assert "arrived" in project.run()


def test_a_stub_stands_in_for_an_outside_api(project: Project) -> None:
    project.write(WORKER).new("--stub", 'https://api.pay.example={"ok": true}')
    stub = project.nodes()["stub"]
    assert (stub["hosts"], stub["port"], stub["https"], stub["body"]) == (["api.pay.example"], 443, True, {"ok": True})


@pytest.mark.parametrize("volume", [".:/app", "./data:/app/data", "data:/app/data"])
def test_local_services_share_a_volume_among_their_sources(project: Project, volume: str) -> None:
    services = f"""\
  migrate: {{ build: ., command: touch data/db, volumes: ["{volume}"] }}
  seed: {{ build: ., command: cat data/db Dockerfile, volumes: ["{volume}"], depends_on: [migrate] }}
volumes: {{ data: }}
"""
    project.write(services, {"Dockerfile": "FROM alpine\nWORKDIR /app\nCOPY . .", "data/.keep": ""}).new("--stack")
    project.trial("run", "shop", "--set", "require=[]", "--set", "nemesis=null")


def test_kafka_stands_in_for_redpanda(project: Project) -> None:
    start = "services:\n  panda: { image: redpanda, command: redpanda start --advertise-kafka-addr panda:9093 }\n"
    assert "Apache Kafka stands in" in project.write(WORKER, start=start).new("--stack")
    assert project.scenario()["topology"]["listeners"] == [{"broker": 1, "host": "panda", "port": 9093}]


@pytest.mark.parametrize(
    ("words", "error"),
    [
        ("--post http://workr/{id}", "Did you mean `worker`?"),
        ("--post https://worker/{id}", "plain HTTP"),
        ("--post localhost:1/{id}", "no service publishes port 1"),
        ("--post worker/ none.json", "there is no file none.json"),
        ("--run broker=true", "cannot change `broker`"),
        ("--run true", "expected a service's name"),
        ("--without worker", "there is no program to run"),
        ("--arrives true", "--post"),
        ("--topic a:b", "such as orders:3"),
    ],
)
def test_a_mistake_is_named_and_nothing_is_written(project: Project, words: str, error: str) -> None:
    assert error in project.write(WORKER).new(*words.split(), code=2)
    assert [it.name for it in project.folder.iterdir()] == ["compose.yaml"]


IDLE = "  app: { image: alpine, command: sleep 9 }\n"


def test_a_job_with_rpk_creates_topics_and_its_other_changes_get_notes(project: Project) -> None:
    script = "rpk topic create a b -p 3 -X brokers=broker:29092; rpk acl create --topic a; rpk topic list; kcat -P -t a"
    job = f"  job: {{ image: redpandadata/redpanda, entrypoint: [sh, -c, '{script}'] }}\n"
    told = project.write(IDLE + job).new("--stack")
    assert "job topics: a, b" in told and "2 topics with 6 partitions" in told
    assert "`rpk acl create` is not read" in told and "`kcat` is not read" in told and "topic list" not in told


def test_a_service_that_cannot_run_is_missing_if_a_program_depends_on_it(project: Project) -> None:
    services = """\
  app: { image: alpine, command: sleep 9, depends_on: [rates, metrics] }
  rates: { image: example/rates }
  unused: { image: example/unused }
  metrics: { image: victoriametrics/vmagent }
"""
    told = project.write(services).new("--stack")
    assert "MISSING: this service, on which `app` depends. Type `docker pull example/rates`" in told
    assert told.count("MISSING") == 1 and "metrics left out: monitoring" in told


def test_the_profile_of_a_dependency_is_named(project: Project) -> None:
    services = "  a: { image: alpine, depends_on: [b] }\n  b: { image: alpine, profiles: [big] }\n"
    assert "COMPOSE_PROFILES=big starts it" in project.write(services).new("--stack", code=2)


def test_the_user_of_the_sample_acl_exists_without_a_feed(project: Project) -> None:
    secured = """\
      KAFKA_SSL_CLIENT_AUTH: required
      KAFKA_AUTHORIZER_CLASS_NAME: org.apache.kafka.metadata.authorizer.StandardAuthorizer
"""
    file = project.write(secured + IDLE).folder / "compose.yaml"
    file.write_text(file.read_text().replace(":PLAINTEXT", ":SSL"))
    project.new("--stack")
    assert project.scenario()["topology"]["security"]["users"] == [{"name": "sample"}]
