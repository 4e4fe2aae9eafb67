"""The stub that signs tokens: against Keycloak's recorded answers, with PyJWT, and in place of Keycloak in a stack."""

import json
import re
import shutil
from pathlib import Path

import pytest
from composing import Project
from test_http import CURL, load, printed, run, shell, stub

HERE = Path(__file__).parent
REALMS = ["oidc/realms/shop-realm.json", "oidc/realms/scoped-realm.json"]
KEYCLOAK = stub("keycloak", port=8080, oidc={"realms": REALMS, "env_file": "keycloak.env"})
ISSUER = "http://keycloak:8080/realms/shop"
LOGIN_SERVER = """
  keycloak:
    image: quay.io/keycloak/keycloak:26.7
    command: start-dev --import-realm
    ports: ["8180:8080"]
    volumes: ["./oidc/realms:/opt/keycloak/data/import:ro"]
    environment: {ORDERS_SECRET: orders-secret}
"""
API = """
  api:
    image: python:3.15
    command: python protected.py
    working_dir: /app
    volumes: [".:/app"]
    depends_on: {keycloak: {condition: service_healthy}}
"""
OLDER = {"introspects_any_audience": True}
POST = ("--post", "http://api:8000/orders", '{"id": "{id}"}')


@pytest.fixture
def project(folder):
    shutil.copytree(HERE / "oidc", folder / "oidc")
    (folder / "keycloak.env").write_text("ORDERS_SECRET=orders-secret\n")
    return Project(folder)


def lines(folder):
    return re.findall(r"^[^|*\n]*\| (.*)$", (folder / "../out/latest/logs/app.log").read_text(), re.MULTILINE)


def test_it_answers_as_keycloak_and_a_seed_repeats(project):
    app = shell("python -S oidc/ask.py http://keycloak:8080 >answers", "cat answers")
    first, second = (run(project.folder, app, KEYCLOAK) for _ in range(2))
    assert re.findall(r"trace \w+", first) == re.findall(r"trace \w+", second) != []
    recorded = (HERE / "oidc/keycloak.jsonl").read_text().splitlines()
    assert len(recorded) > 50
    assert [json.loads(it) for it in lines(project.folder)] == [json.loads(it) for it in recorded]
    assert "keycloak: there is no realm `other`. The realm files have shop, scoped" in first


def test_a_stack_with_keycloak_needs_no_hand_work(project):
    environment = f"    environment: {{ISSUER: '{ISSUER}', AUDIENCE: shop-api, ROLE: manager}}\n"
    text = project.write(LOGIN_SERVER + API + environment).new(*POST, "--arrives-url", "http://api:8000/orders")
    assert "a stub for Keycloak with the realms scoped, shop, at port 8080" in text
    assert project.nodes()["load"]["login"] == {"stub": "keycloak", "issuer": ISSUER, "user": "Boss", "client": "web"}
    assert "orders-secret" not in json.dumps(project.scenario())
    scenario = project.folder / "shop.scenario.json"
    # The load outlasts several tokens.
    scenario.write_text(scenario.read_text().replace('"oidc": {', '"oidc": { "lifetime": "2s",'))
    text = project.run()
    assert "all 20 accepted requests" in text
    assert "rejected" not in text
    scenario.write_text(scenario.read_text().replace('"Boss"', '"buyer"'))
    assert "20 rejected (403)" in project.run(code=3)


def test_an_outside_provider_gets_a_stub_with_https(project):
    issuer = "https://shop.login.example/"
    environment = f"    environment: {{ISSUER: '{issuer}', AUDIENCE: orders}}\n"
    project.write(API.rsplit("    depends_on", 1)[0] + environment)
    assert "Name yours by `--issuer URL`" in project.new(*POST, "--login", "clerk", code=2)
    project.new(*POST, "--issuer", issuer, "--arrives-url", "http://api:8000/orders")
    assert "all 20 accepted requests" in project.run()


def test_another_provider_has_the_usual_paths(folder):
    form = "-d grant_type=client_credentials -d audience=orders -u shop:any"
    calls = [f"{CURL} {form} login/{path}" for path in ("oauth/token", "oauth2/default/v1/token", "connect/token")]
    routes = [{"path": "/connect/token", "status": 503}]
    text = run(folder, shell(*calls, f"{CURL} login/api/v2/users"), stub("login", oidc={}, routes=routes))
    assert re.findall(r"<(\d+)>", printed(folder)) == ["200", "200", "503", "404"]
    assert "2 got a token; add a route for GET /api/v2/users" in text


@pytest.mark.parametrize(
    ("server", "files", "oidc", "issuer"),
    [
        ("image: jboss/keycloak:16.1.1", {}, {"path": "/auth", **OLDER}, "http://keycloak:8080/auth/realms/shop"),
        (
            "image: keycloak/keycloak, command: start-dev --http-port 8081 --hostname=http://localhost:8181",
            {},
            {"hostname": "http://localhost:8181"},
            "http://localhost:8181/realms/shop",
        ),
        (
            "image: bitnami/keycloak:24, environment: {KC_HOSTNAME: login.example}",
            {},
            {"hostname": "login.example", "backchannel_dynamic": True, **OLDER},
            "http://login.example:8080/realms/shop",
        ),
        (
            "image: keycloak/keycloak, hostname: sso",
            {
                "api/src/main/resources/application.yml": "  issuer-uri: http://localhost:8180/realms/own\n",
                "api/src/main/resources/application-docker.yml": "  issuer-uri: ${SSO:http://sso:8080}/realms/own\n",
            },
            {},
            "http://sso:8080/realms/own",
        ),
        ("image: dexidp/dex", {"api/appsettings.json": '"Authority": "http://keycloak:5556/dex",'}, {}, None),
    ],
)
def test_the_issuer_is_found(project, server, files, oidc, issuer):
    services = f"  keycloak: {{{server}}}\n  api: {{build: api, environment: {{LOGIN_REALM: shop}}}}\n"
    project.write(services, {"api/Dockerfile": 'FROM python\nCMD ["python", "-m", "http.server"]\n', **files}).new(
        *POST
    )
    assert project.nodes()["keycloak"]["oidc"] == oidc
    assert project.nodes()["load"]["login"]["issuer"] == (issuer or "http://keycloak:5556/dex")


def test_a_damaged_realm_file_stops_the_import(project):
    project.write(LOGIN_SERVER + API, {"oidc/realms/other.json": '{\n"realm": "a",\n}'})
    assert "other.json is not JSON: trailing comma at line 3" in project.new(*POST, code=2)


@pytest.mark.parametrize(
    ("login", "message"),
    [
        ({"user": "byer"}, "the realm shop has no enabled user `byer`. Did you mean `buyer`?"),
        ({"client": "other"}, "the realm shop has no enabled client `other`"),
        ({"scope": "other"}, "the client web may not ask for the scope `other`"),
        ({"issuer": "http://keycloak:8080/realms/shap"}, "there is no realm `shap`"),
        ({"issuer": "keycloak"}, "`keycloak` is no URL"),
        ({"stub": "keykloak"}, "did you mean `keycloak`?"),
    ],
)
def test_mistakes_of_a_login(project, login, message):
    assert message in run(project.folder, KEYCLOAK, load(url="http://keycloak/", login={"issuer": ISSUER} | login))
