"""Each recipe takes its image's variables, scripts and arguments, and keeps what it has confirmed through a power loss.

Needs PostgreSQL, MariaDB and Redis with their clients, pymongo, and MySQL's mysqld and mongod first on PATH.
"""

import json
from pathlib import Path

import pytest
from composing import Project

SCRIPTS = 'volumes: ["./init:/docker-entrypoint-initdb.d:ro"]'
MYSQL = f"""command: --port=3307, {SCRIPTS},
    environment: [MYSQL_ROOT_PASSWORD=hush-0, MYSQL_USER=shop, MYSQL_PASSWORD=hush-1, MYSQL_DATABASE=shop]"""
MYSQL_CLIENTS = (
    'mariadb -h db -P 3307 -u shop -p$1 shop -e "insert into t values ($2)"',
    "mariadb -h db -P 3307 -u root shop -Ne 'select id from t'",
)
MONGO = """\
import sys, pymongo
table = pymongo.MongoClient("db", username="shop", password=sys.argv[1], journal=True).shop.t
print(table.insert_one({"id": sys.argv[2]}) if sys.argv[2:] else "\\n".join(table.distinct("id")))
"""
# The service, a command that stores the id $2 with the password $1, and one that lists the ids.
DATABASES = {
    "postgres": (
        f"command: postgres -p 5433, {SCRIPTS}, environment: [POSTGRES_USER=shop, POSTGRES_PASSWORD=hush-1]",
        'PGPASSWORD=$1 psql -h db -p 5433 -U shop -c "insert into t values ($2)"',
        "psql -h db -p 5433 -Atc 'select id from t'",
    ),
    "mariadb": (MYSQL, *MYSQL_CLIENTS),
    "mysql": (MYSQL, *MYSQL_CLIENTS),
    "redis": (
        "command: redis-server --appendonly yes --appendfsync always --requirepass hush-1",
        "REDISCLI_AUTH=$1 redis-cli -e -h db sadd t $2",
        "redis-cli -h db smembers t",
    ),
    "mongodb": (
        "environment: [MONGO_INITDB_ROOT_USERNAME=shop, MONGO_INITDB_ROOT_PASSWORD=hush-1]",
        "python client.py $1 $2",
        "python client.py hush-1",
    ),
}


@pytest.mark.parametrize("image", DATABASES)
def test_a_recipe_stands_in_for_its_image(tmp_path: Path, image: str) -> None:
    service, store, query = DATABASES[image]
    worker = f"""\
store() {{ {store}; }}
! store wrong 1 || exit 1
kcat -Cuq -b "$BOOTSTRAP" -t in -o beginning | while read -r id; do until store hush-1 "$id"; do sleep 2; done; done
"""
    files = {"worker.sh": worker, "client.py": MONGO, "init/1.sql": "create table t (id int);"}
    project = Project(tmp_path).write(f"  db: {{ image: {image}, {service} }}", files)
    told = project.new("--run", "worker=sh worker.sh", "--feed", "in", "{id}", "--rate", "1/s", "--arrives", query)
    assert "MISSING" not in told
    assert "hush" not in told
    power = {
        "id": "power",
        "when": {"at": "10500ms"},
        "do": {"crash": {"node": "db", "lose_unsynced": True}},
        "for": "1s",
    }
    assert "arrived" in project.run(power)


@pytest.mark.parametrize("later", [{}, {"POSTGRES_INITDB_ARGS": "--data-checksums"}])
def test_postgresql_uses_prepared_files_only_if_they_have_its_settings(tmp_path: Path, later: dict[str, str]) -> None:
    names = {"POSTGRES_USER": "o'ann", "POSTGRES_PASSWORD": "it's \\ hush", "POSTGRES_DB": 'my "shop"'}
    project = Project(tmp_path).write(f"  db: {{ image: postgres, environment: {json.dumps(names)} }}")
    query = "select current_database(), rolname, current_setting('data_checksums') from pg_roles where rolsuper"
    project.new("--run", "idle=sleep 99", "--verify", f'psql -h db -Atc "{query}"')
    scenario = project.scenario()
    scenario["workload"][0]["program"]["env"] |= later
    (tmp_path / "shop.scenario.json").write_text(json.dumps(scenario))
    project.run()
    printed = (tmp_path / "target/trial/latest/logs/verify.log").read_text()
    assert f'my "shop"|o\'ann|{"on" if later else "off"}' in printed
