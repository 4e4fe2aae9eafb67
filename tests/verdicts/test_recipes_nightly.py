"""The recipes of migration tools, S3 servers and Kafka Connect do the work of their images, under a fault.

The tests type the commands that `trial new` asks for, and keep the installations in target/recipes. That needs Maven,
Go, npm and micromamba. They also need PostgreSQL with decoderbufs, kcat, curl, memcached, NATS, MariaDB's client, and
MySQL's mysqld first on PATH.
"""

import json
import os
import re
import shlex
import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest
from composing import Project

KEPT = Path(__file__).parents[2] / "target/recipes"
DB = """\
  db:
    image: postgres
    environment: [POSTGRES_USER=shop, POSTGRES_PASSWORD=hush-1]
    healthcheck: { test: pg_isready, interval: 1s }
"""
AFTER_DB = "depends_on: { db: { condition: service_healthy } }"
URL = "postgres://shop:hush-1@db/shop?sslmode=disable"
CREATE, INSERT = "create table t (id int);", "insert into t values (7);"
FEED = ("--run", "worker=sh worker.sh", "--feed", "in", "{id}", "--rate", "1/s")


def install(project: Project, *words: str) -> None:
    """Writes the scenario, and installs what is missing."""
    installed = project.folder / "shop.stack/installed"
    for command, name in sorted(set(re.findall(r"Type `(bash \S+/(\w+)\.sh --install)`", project.new(*words)))):
        if (KEPT / name / "complete").exists():
            shutil.copytree(KEPT / name, installed / name, symlinks=True, copy_function=os.link)
        else:
            subprocess.run(shlex.split(command), cwd=project.folder, check=True, timeout=1200)
            shutil.rmtree(KEPT / name, ignore_errors=True)
            shutil.copytree(installed / name, KEPT / name, symlinks=True, copy_function=os.link)
    told = project.new(*words, "--force")
    assert "MISSING" not in told
    assert "hush" not in told


def crash(node: str, *, power: bool = False) -> dict[str, Any]:
    return {"id": "f", "when": {"at": "10500ms"}, "do": {"crash": {"node": node, "lose_unsynced": power}}, "for": "1s"}


def worker(store: str) -> dict[str, str]:
    read = 'kcat -CuqE -b "$BOOTSTRAP" -t in -o beginning'
    return {"worker.sh": f"{read} | while read -r id; do until {store}; do sleep 2; done; done\n"}


@pytest.fixture
def project(tmp_path: Path) -> Project:
    return Project(tmp_path, limit=900)


# The image, a job that calls the tool by its entry point, one that calls it from a shell, and their files.
MIGRATIONS = {
    "flyway": (
        "flyway/flyway:13",
        "command: -target=1 migrate, volumes: &v [./sql:/flyway/sql, ./flyway.conf:/flyway/conf/flyway.conf],"
        " environment: &e [FLYWAY_PASSWORD=hush-1]",
        "entrypoint: sh -c '/flyway/flyway migrate', volumes: *v, environment: *e",
        {
            "flyway.conf": "flyway.url=jdbc:postgresql://db/shop\nflyway.user=shop\n",
            "sql/V1__table.sql": CREATE,
            "sql/V2__row.sql": INSERT,
        },
    ),
    "liquibase": (
        "liquibase/liquibase",
        "command: --changelog-file=1.sql update, volumes: &v [./sql:/liquibase/changelog], environment: &e"
        " [LIQUIBASE_COMMAND_URL=jdbc:postgresql://db/shop, LIQUIBASE_COMMAND_USERNAME=shop,"
        " LIQUIBASE_COMMAND_PASSWORD=hush-1]",
        "command: sh -c 'liquibase --changelog-file=changelog/2.yaml update', volumes: *v, environment: *e",
        {
            "sql/1.sql": f"--liquibase formatted sql\n--changeset shop:1\n{CREATE}\n",
            "sql/2.yaml": "databaseChangeLog:\n"
            f"- changeSet: {{ id: 2, author: shop, changes: [sql: {{ sql: '{INSERT}' }}] }}\n",
        },
    ),
    "migrate": (
        "migrate/migrate",
        f"command: [-path, migrations, -database, '{URL}', up, '1'], volumes: &v [./sql:/migrations]",
        f"entrypoint: [sh, -c, 'migrate -path /migrations -database {URL} up'], volumes: *v",
        {"sql/1_table.up.sql": CREATE, "sql/2_row.up.sql": INSERT},
    ),
    "dbmate": (
        "ghcr.io/amacneil/dbmate",
        f"command: --wait up, volumes: [./one:/db], environment: &e ['DATABASE_URL={URL}']",
        "entrypoint: sh -c 'dbmate --no-dump-schema up', volumes: [./two:/db], environment: *e",
        {
            "one/migrations/1_table.sql": f"-- migrate:up\n{CREATE}\n-- migrate:down\n",
            "two/migrations/2_row.sql": f"-- migrate:up\n{INSERT}\n-- migrate:down\n",
        },
    ),
}


@pytest.mark.parametrize("tool", MIGRATIONS)
def test_a_migration_survives_a_power_loss(project: Project, tool: str) -> None:
    image, first, second, files = MIGRATIONS[tool]
    jobs = f"""\
  first: {{ image: "{image}", {first}, {AFTER_DB} }}
  second: {{ image: "{image}", {second}, depends_on: {{ first: {{ condition: service_completed_successfully }} }} }}
"""
    check = "test $(psql -h db -Atc 'select sum(id) from t') = 7"
    install(project.write(DB + jobs, files), "--run", "idle=sleep 99", "--verify", check)
    assert "PASS" in project.run(crash("db", power=True))


MINIO = """\
  s3:
    image: minio/minio
    command: server /data --console-address :9001
    environment: [MINIO_ROOT_USER=shop, MINIO_ROOT_PASSWORD=hush-hush-1]
    volumes: [./old:/data]
  buckets:
    image: minio/mc
    depends_on: [s3]
    entrypoint: >
      /bin/sh -c "until /usr/bin/mc config host add s3 http://s3:9000 shop hush-hush-1; do sleep 1; done;
      mc mb s3/orders && mc policy set public s3/orders"
"""
BITNAMI = """\
  s3:
    image: bitnami/minio
    environment: [MINIO_ROOT_USER=shop, MINIO_ROOT_PASSWORD=hush-hush-1, "MINIO_DEFAULT_BUCKETS=other,orders:public"]
"""
LOCALSTACK = """\
  s3:
    image: localstack/localstack:4
    environment: [SERVICES=s3, GATEWAY_LISTEN=0.0.0.0:9000]
    volumes: [./hook.sh:/etc/localstack/init/ready.d/hook.sh]
    healthcheck: { test: awslocal s3 ls s3://orders, interval: 5s }
  buckets:
    image: amazon/aws-cli
    command: --endpoint-url http://s3:9000 s3 ls s3://orders
    environment: [AWS_ACCESS_KEY_ID=any, AWS_SECRET_ACCESS_KEY=hush-1]
    depends_on: { s3: { condition: service_healthy } }
"""
PAUSE = {"id": "f", "when": {"at": "10500ms"}, "do": {"pause": {"node": "s3"}}, "for": "1s"}


@pytest.mark.parametrize(
    ("services", "fault"),
    [(MINIO, crash("s3")), (BITNAMI, crash("s3")), (LOCALSTACK, PAUSE)],
    ids=["minio", "bitnami", "localstack"],
)
def test_an_s3_server_has_its_bucket_and_keeps_the_objects(project: Project, services: str, fault: Any) -> None:
    hook = {"hook.sh": "#!/bin/bash\nawslocal s3 mb s3://orders\n", "old/orders/file": ""}
    project.write(services, worker('curl -fsS -X PUT -d x "http://s3:9000/orders/$id"') | hook)
    (project.folder / "hook.sh").chmod(0o755)
    install(project, *FEED, "--arrives", "curl -fsS http://s3:9000/orders | grep -o '<Key>[^<]*' | cut -c 6-")
    report = project.run(fault)
    assert "arrived" in report
    assert "PASS but" not in report


SOURCE = {"database.hostname": "db", "database.password": "hush-1", "topic.prefix": "shop"}
OF_POSTGRES = SOURCE | {
    "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
    "database.user": "shop",
    "database.dbname": "shop",
}
OF_MYSQL = SOURCE | {
    "connector.class": "io.debezium.connector.mysql.MySqlConnector",
    "database.user": "root",
    "database.server.id": "7",
    "schema.history.internal.kafka.bootstrap.servers": "broker:29092",
    "schema.history.internal.kafka.topic": "history",
}
INIT = "volumes: [./1.sql:/docker-entrypoint-initdb.d/1.sql]"
PUT = "-fsS -X PUT -H Content-Type:application/json -d @/source.json"
DEBEZIUM = f"""\
  connect:
    image: quay.io/debezium/connect:3.7
    environment: [BOOTSTRAP_SERVERS=broker:29092, CONFIG_STORAGE_TOPIC=configs, OFFSET_STORAGE_TOPIC=offsets,
      CONNECT_VALUE_CONVERTER_SCHEMAS_ENABLE=false, OFFSET_FLUSH_INTERVAL_MS=2000]
    healthcheck: {{ test: "curl -f localhost:8083/connectors", interval: 2s }}
    {AFTER_DB}
  source:
    image: curlimages/curl
    command: {PUT} http://connect:8083/connectors/shop/config
    volumes: [./source.json:/source.json]
    depends_on: {{ connect: {{ condition: service_healthy }} }}
"""
CONFLUENT = f"""\
  connect:
    image: confluentinc/cp-kafka-connect:8.1.0
    environment:
      CONNECT_BOOTSTRAP_SERVERS: broker:29092
      CONNECT_REST_ADVERTISED_HOST_NAME: connect
      CONNECT_REST_PORT: 8084
      CONNECT_GROUP_ID: connect
      KAFKA_OPTS: -Xshare:auto # One run does not repay the training of a class archive.
      CONNECT_CONFIG_STORAGE_TOPIC: configs
      CONNECT_OFFSET_STORAGE_TOPIC: offsets
      CONNECT_STATUS_STORAGE_TOPIC: status
      CONNECT_CONFIG_STORAGE_REPLICATION_FACTOR: 1
      CONNECT_OFFSET_STORAGE_REPLICATION_FACTOR: 1
      CONNECT_STATUS_STORAGE_REPLICATION_FACTOR: 1
      CONNECT_KEY_CONVERTER: org.apache.kafka.connect.storage.StringConverter
      CONNECT_VALUE_CONVERTER: org.apache.kafka.connect.json.JsonConverter
      CONNECT_VALUE_CONVERTER_SCHEMAS_ENABLE: "false"
      CONNECT_PRODUCER_INTERCEPTOR_CLASSES: io.confluent.monitoring.clients.interceptor.MonitoringProducerInterceptor
    command:
      - bash
      - -c
      - |
        confluent-hub install --no-prompt debezium/debezium-connector-postgresql:latest || exit 1
        /etc/confluent/docker/run &
        until curl {PUT} localhost:8084/connectors/shop/config; do sleep 2; done
        sleep infinity
    volumes: [./source.json:/source.json]
    {AFTER_DB}
"""
PSQL = 'PGPASSWORD=hush-1 psql -h db -U shop -c "insert into t values ($id)"'
MYSQL = f"""\
  db: {{ image: mysql, environment: [MYSQL_ROOT_PASSWORD=hush-1, MYSQL_DATABASE=public], {INIT} }}
"""
# The services, the connector, the command that stores an id, and the fault.
CONNECT = {
    "debezium": (
        DB.replace("image: postgres", f"image: debezium/postgres\n    {INIT}") + DEBEZIUM,
        OF_POSTGRES,
        PSQL,
        crash("connect"),
    ),
    "confluent": (
        DB + f"    {INIT}\n    command: postgres -c wal_level=logical\n" + CONFLUENT,
        OF_POSTGRES | {"plugin.name": "pgoutput"},
        PSQL,
        crash("db", power=True),
    ),
    "mysql": (
        MYSQL + DEBEZIUM.replace("environment: [", "environment: [KAFKA_OPTS=-Xshare:auto, "),
        OF_MYSQL,
        'mariadb -h db -u root -phush-1 public -e "insert into t values ($id)"',
        crash("broker-1"),
    ),
}


@pytest.mark.parametrize("stack", CONNECT)
def test_debezium_brings_each_row_to_its_topic(project: Project, stack: str) -> None:
    services, connector, store, fault = CONNECT[stack]
    project.write(services, worker(store) | {"1.sql": CREATE, "source.json": json.dumps(connector)})
    install(project, *FEED, "--arrives-topic", "shop.public.t")
    assert "arrived" in project.run(fault)


def test_the_suggested_commands_start_servers_without_a_recipe(project: Project) -> None:
    project.write("  cache: { image: memcached, expose: [11211] }\n  queue: { image: nats, expose: [4222] }")
    typed = re.findall(r"add `(--run) (\S+)`", project.new("--run", "idle=sleep 99"))
    ask = "echo version >&3; head -n 1 <&3"
    check = f"bash -c '{{ {ask}; }} 3<>/dev/tcp/cache/11211 && head -n 1 </dev/tcp/queue/4222'"
    assert "MISSING" not in project.new(*sum(typed, ()), "--verify", check, "--force")
    project.run(crash("cache"))
    printed = (project.folder / "target/trial/latest/logs/verify.log").read_text()
    assert "VERSION 1." in printed
    assert "INFO {" in printed
