"""A service without its image runs as its Dockerfile says, or `trial new` says what is missing and what to type."""

import json
import os
import re
import subprocess
from pathlib import Path
from typing import Any

import dockerfiles
import pytest
from composing import Project

JAR = "/trial/work/app/target/orders.jar"
MAVEN = "FROM maven:3 AS build\nWORKDIR /src\nCOPY app .\nRUN mvn -q package\n"
JRE = "FROM eclipse-temurin:25-jre\nWORKDIR /app\n"
STAGE = "FROM debian AS b\nWORKDIR /src\nCOPY . .\n"
LAUNCHER = "org.springframework.boot.loader.launch.JarLauncher"


@pytest.fixture
def project(tmp_path: Path) -> Project:
    return Project(tmp_path)


def imported(project: Project, *words: str) -> dict[str, Any]:
    """What the user is told about each service."""
    told = project.new("--stack", "--force", "--format=json", *words)
    return {it["name"]: it for it in json.JSONDecoder().raw_decode(told[told.index("{") :])[0]["services"]}


def needs(project: Project, dockerfile: str, files: dict[str, str] | None = None) -> list[str]:
    project.write("  app: { build: . }", {"Dockerfile": dockerfile, **(files or {})})
    return list(imported(project)["app"]["needs"])


def printed(project: Project, name: str) -> list[str]:
    log = (project.folder / f"out/latest/logs/{name}.log").read_text()
    return re.findall(r"^[^|*\n]*\| (.*)$", log, re.MULTILINE)


def run(project: Project) -> None:
    project.trial("run", "shop", "--set", "require=[]", "--set", "nemesis=null", "--out", "out")


def test_a_service_gets_the_variables_command_and_files_that_buildah_gives_it(project: Project) -> None:
    images = json.loads(dockerfiles.RECORDED.read_text())
    files = {it.name: it.read_text() for it in dockerfiles.FOLDER.glob("*.Dockerfile")} | dockerfiles.CONTEXT
    assert len(images) == len(files) - len(dockerfiles.CONTEXT)
    builds: dict[str, Any] = {
        it: {"build": {"dockerfile": f"{it}.Dockerfile", "args": ["GIVEN=given"]}} for it in images
    }
    project.write("".join(f"  {name}: {json.dumps(it)}\n" for name, it in builds.items()), files)
    assert "MISSING" not in project.new("--stack")
    for name, image in images.items():
        node, command = project.nodes()[name], [it.replace("/bin/sh", "sh") for it in image["command"]]
        assert (node.get("env", {}), node["run"]) == (image["env"], command)
        assert node.get("stop_signal") == image["stop_signal"]
        below = image["workdir"].rstrip("/") + "/"
        line = "".join(f"cat {it.removeprefix(below)}; echo; " for it in image["files"])
        builds[name] |= {"entrypoint": ["sh", "-c", line + "exec sleep 1000"]}
    project.write("".join(f"  {name}: {json.dumps(it)}\n" for name, it in builds.items())).new("--stack", "--force")
    run(project)
    assert {it: printed(project, it) for it in images} == {it: [*images[it]["files"].values()] for it in images}


def test_two_copy_lines_fill_one_folder_also_for_the_user_of_the_image(project: Project) -> None:
    services = """\
  worker: { image: "shop-backend:dev", command: python -S main.py }
  api: { build: { context: ., dockerfile: worker/Dockerfile }, image: "shop-backend:dev" }
"""
    files = {
        "worker/Dockerfile": "FROM python:3\nWORKDIR /app\nCOPY shared /app/shared\nCOPY worker /app\n"
        'CMD ["python", "-S", "main.py"]',
        "worker/main.py": "import time\nfrom shared.names import TOPIC\nprint(TOPIC)\ntime.sleep(3600)",
        "shared/names.py": 'TOPIC = "orders"',
    }
    assert "MISSING" not in project.write(services, files).new("--stack")
    assert project.nodes()["worker"]["volumes"] == ["./shared:/trial/work/worker/shared:ro"]
    run(project)
    assert printed(project, "api") == printed(project, "worker") == ["orders"]


def test_a_wrapper_finds_what_the_dockerfile_has_made(project: Project) -> None:
    dockerfile = """\
FROM debian
WORKDIR /app
COPY app .
COPY start.sh /usr/local/bin/
RUN mkdir -p /var/log/shop cache && cp prod.conf shop.conf && echo 7 > version && chmod +x /usr/local/bin/start.sh
COPY <<TEXT /etc/shop/motto
it's ${UNSET:-here}
TEXT
VOLUME /data
ENV PATH=/app/tools:$PATH
ENTRYPOINT ["tini", "-g", "--", "start.sh"]
CMD ["serve"]
"""
    start = """\
#!/bin/sh
set -e
touch /var/log/shop/a /data/b cache/c
cat /app/prod.conf shop.conf version /etc/shop/motto .env
exec "$@"
"""
    files = {"start.sh": start, "app/prod.conf": "prod\n", "app/shop.conf": "dev\n", "app/.env": "HOST=localhost\n"}
    files |= {"app/tools/serve": "#!/bin/sh\necho serving; exec sleep 1000", ".dockerignore": "**/.env"}
    project.write("", files).folder.joinpath("app/tools/serve").chmod(0o755)
    assert needs(project, dockerfile.replace("\n", "\r\n").join(["\ufeff", ""])) == []
    run(project)
    assert printed(project, "app") == ["prod", "prod", "7", "it's here", "serving"]


@pytest.mark.parametrize(
    ("dockerfile", "command"),
    [
        (
            f"{MAVEN}RUN java -Djarmode=tools -jar target/orders.jar extract --layers --launcher --destination /l\n"
            f"{JRE}COPY --from=build /l/dependencies/ ./\nCOPY --from=build /l/application/ ./\n"
            f'ENTRYPOINT ["java", "{LAUNCHER}", "--a=b"]',
            f"java -jar {JAR} --a=b",
        ),
        (
            f"{MAVEN}FROM eclipse-temurin AS layers\nWORKDIR /x\nCOPY --from=build /src/target/*.jar app.jar\n"
            f"RUN java -Djarmode=layertools -jar app.jar extract\n{JRE}COPY --from=layers x/application/ ./\n"
            f"ENTRYPOINT exec java $OPTS {LAUNCHER}",
            f"exec java $OPTS -jar {JAR}",
        ),
        (
            f"{MAVEN}RUN cp target/*.jar a.jar && java -Djarmode=tools -jar a.jar extract --layers --destination e\n"
            f"{JRE}COPY --from=build /src/e/application/ ./\nRUN java -XX:AOTCacheOutput=a.aot -jar a.jar\n"
            'ENTRYPOINT ["java", "-XX:AOTCache=a.aot", "-jar", "a.jar"]',
            f"java -jar {JAR}",
        ),
        (
            f"{MAVEN}RUN mkdir -p target/d && (cd target/d; jar -xf ../*.jar)\nFROM eclipse-temurin\n"
            "COPY --from=build /src/target/d/BOOT-INF/lib /app/lib\n"
            "COPY --from=build /src/target/d/BOOT-INF/classes /app\n"
            'ENTRYPOINT ["java", "-cp", "app:app/lib/*", "shop.Main"]',
            f"java -jar {JAR}",
        ),
        (
            f'{MAVEN}FROM gcr.io/distroless/java25\nCOPY --from=build /src/target/*.jar /a.jar\nCMD ["/a.jar"]',
            f"java -jar {JAR}",
        ),
    ],
)
def test_the_jar_runs_in_place_of_its_layers(project: Project, dockerfile: str, command: str) -> None:
    [line] = needs(project, dockerfile, {"app/pom.xml": ""})
    assert line.startswith("`app/target/") and line.endswith("Type `(cd app && mvn -q package)`")
    project.write("  app: { build: . }", {"app/target/orders.jar": "", "app/target/original-orders.jar": ""})
    app = imported(project)["app"]
    assert (app["runs"], app["needs"]) == ([command], [])


@pytest.mark.parametrize(
    ("dockerfile", "files", "line"),
    [
        (f"{JRE}COPY target/a.jar .\nCMD java -jar a.jar", {"pom.xml": ""}, "Type `mvn package -DskipTests`"),
        (f"{JRE}COPY *.jar a.jar\nCMD java -jar a.jar", {"1.jar": "", "2.jar": ""}, "to one name: 1.jar, 2.jar"),
        (f"{JRE}ARG JAR\nCOPY $JAR a.jar\nCMD true", {}, "line 4 is not read: its source is empty"),
        (f"{JRE}CMD java {LAUNCHER}", {}, "the classes for Spring Boot's launcher"),
        (f"{JRE}ADD https://example.com/agent.jar .\nCMD true", {}, "`curl -fLo agent.jar https://example.com/agent"),
        (f"{JRE}COPY --from=some/agent /agent.jar .\nCMD true", {}, "(docker create some/agent x)"),
        (f"FROM some/agent AS a\n{JRE}COPY --from=a /a.jar .\nCMD true", {}, "(docker create some/agent x)"),
        (f'{JRE}COPY --from=a;b ["/c d.jar", "."]\nCMD true', {}, r'create a\;b x)":/c\ d.jar c\ d.jar`'),
        (f'{JRE}ADD ["-a;b*.tar", "lib"]\nCMD true', {}, r"tar -xf ./-a\;b*.tar -C ./-a\;b.unpacked`"),
        (f"{JRE}COPY a .\nRUN if test -n $A; then cp a b; fi\nCMD true", {"a": ""}, "type `cp a b`"),
        (f"{JRE}RUN ./generate --all\nCMD true", {}, "the effect of Dockerfile line 3"),
        (f"{JRE}FETCH it\nCMD true", {}, "line 3 is not read: there is no instruction FETCH"),
        (f"{JRE}ENV A=${{B\nCMD true", {}, "line 3 is not read: `${` lacks its `}`"),
        (f"{JRE}CMD mvn spring-boot:run", {}, "a command without `mvn spring-boot:run`"),
        ("FROM debian\nCMD chown 5 /tmp && sleep 9", {}, "a command without `chown`"),
        ("FROM company/base\nCMD true", {}, "entry point of its base image company/base"),
        ("FROM debian\nCOPY . .\nCMD sh a.sh", {"a.sh": "cd /tmp\nexec no-such-tool"}, "`no-such-tool`"),
        ("FROM debian\nCOPY . .\nCMD sh a.sh", {"a.sh": "true\r\n"}, "Unix line ends in `a.sh`"),
        ("FROM debian\nCOPY . .\nCMD true && ./a.sh", {"a.sh": "true"}, "Type `chmod +x a.sh`"),
        ("FROM debian\nCOPY . .\nCMD sh wait.sh db -- no-such-tool", {"wait.sh": "true"}, "`no-such-tool`"),
        (
            "FROM python\nCOPY r.txt .\nRUN pip install -U pip -r r.txt\nCMD true",
            {"r.txt": "PyTest>=1\nno_such[x]==2 # why\nother; os_name == 'nt'"},
            "the Python packages no_such, for Dockerfile line 3. Type `pip install -U pip -r r.txt`",
        ),
        (
            "FROM python\nCOPY . .\nRUN uv sync\nCMD true",
            {"pyproject.toml": '[project]\ndependencies = [\n "pytest",\n "no-such[x]>1",\n]\nkeywords = ["a"]'},
            "the Python packages no-such, for",
        ),
        (
            "FROM node\nCOPY . .\nRUN npm ci\nCMD true",
            {"package.json": '{"dependencies": {"a": "1", "b": "1"}}', "node_modules/a/index.js": ""},
            "the Node packages b, for Dockerfile line 3. Type `npm ci`",
        ),
        (
            "FROM node\nCOPY . .\nRUN npm run build\nCMD npm start",
            {"package.json": '{"scripts": {"start": "node dist/main"}}'},
            "`dist/main.js`. Type `npm run build`",
        ),
    ],
)
def test_what_is_missing_is_named(project: Project, dockerfile: str, files: dict[str, str], line: str) -> None:
    told = [it for it in needs(project, dockerfile, files) if not it.startswith("`mvn`")]
    assert len(told) == 1 and line in told[0], told


@pytest.mark.parametrize(
    ("line", "source", "is_missing"),
    [
        ("sed -i s/localhost/kafka/ conf/app.conf", "/src/conf/app.conf", True),
        ("sed -i s/localhost/kafka/ conf/*.conf", "/src/conf/app.conf", True),
        ("sed -i s/localhost/kafka/ conf/app.conf", "/src/conf", True),
        ("mkdir /out && protoc --python_out=/out a.proto", "/out", True),
        ("pip install -U pip && protoc --python_out=/out a.proto", "/out", True),
        ("mkdir /out && make install DESTDIR=/out", "/out", True),
        ("sed -i s/localhost/kafka/ other.conf", "/src/conf/app.conf", False),
    ],
)
def test_a_copy_takes_along_what_its_stage_has_done(project: Project, line: str, source: str, is_missing: bool) -> None:
    dockerfile = f"{STAGE}RUN {line}\n{JRE}COPY --from=b {source} taken\nCMD true"
    told = needs(project, dockerfile, {"conf/app.conf": "localhost"})
    assert [it.split(",")[0] for it in told] == (["the effect of Dockerfile line 4"] if is_missing else [])


def test_a_name_that_ends_in_rc_is_no_setting_of_the_system(project: Project) -> None:
    dockerfile = "FROM node\nWORKDIR /usr/src/app\nCOPY . .\nRUN cp prod.js src/ && cp prod.babelrc .babelrc\nCMD true"
    assert needs(project, dockerfile, {"prod.js": "", "prod.babelrc": "", "src/main.js": ""}) == []
    volumes = ["./prod.babelrc:/trial/work/.babelrc", "./prod.js:/trial/work/src/prod.js"]
    assert sorted(project.nodes()["app"]["volumes"]) == volumes


def test_a_volume_stays_read_only_at_its_path_in_the_image(project: Project) -> None:
    files = {"Dockerfile": f"{JRE}COPY . .\nCMD true", "settings.conf": "data=/app/data"}
    project.write('  app: { build: ., volumes: ["data:/app/data:ro"] }\nvolumes: { data: }', files).new("--stack")
    assert {"data:/app/data:ro", "data:/trial/work/data:ro"} <= set(project.nodes()["app"]["volumes"])


@pytest.mark.parametrize(
    ("start", "error"),
    [("true", "copies at most 5000 separate paths"), (f"echo {'a' * 20_000} > a", "writes at most 16 MiB of text")],
    ids=["paths", "text"],
)
def test_a_stage_that_doubles_itself_is_rejected(project: Project, start: str, error: str) -> None:
    project.limit = 60
    dockerfile = f"{STAGE}CMD true\nRUN {start} && cp -r {'. ' * 30}sub/"
    assert error in project.write("  app: { build: . }", {"Dockerfile": dockerfile}).new("--stack", code=2)


def test_an_interpreter_of_the_project_is_not_run(project: Project) -> None:
    pythons = ["bin/python", ".venv/bin/python"]
    files = dict.fromkeys(pythons, "#!/bin/sh\ntouch ran")
    files |= {".venv/pyvenv.cfg": "", ".venv/lib/python3.15/site-packages/own-1.dist-info/METADATA": ""}
    project.write("", files)
    for python in pythons:
        (project.folder / python).chmod(0o755)
    project.env["PATH"] = f"bin:{project.folder}/.venv/bin:{os.environ['PATH']}"
    [line] = needs(project, "FROM python\nRUN pip install own pytest\nCMD true")
    assert line.startswith("the Python packages pytest, for") and not (project.folder / "ran").exists()


def test_the_typed_line_supplies_what_is_missing_and_each_service_gets_its_own_binary(project: Project) -> None:
    dockerfile = """\
FROM golang AS build
ARG NAME
WORKDIR /src
RUN apt-get update && apt-get install -y librdkafka-dev && rm -rf /var/lib/apt/lists/*
RUN --mount=type=bind,target=. CGO_ENABLED=0 go build -ldflags="-s -w" -o /bin/server ./cmd/$NAME
FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /bin/server /server
ENTRYPOINT ["/server"]
"""
    go = '#!/bin/sh\necho "$5" >"$4" && chmod +x "$4"'
    services = "".join(f"  {it}: {{ build: {{ context: shop, args: [NAME={it}] }} }}\n" for it in "ab")
    project.write(services, {"shop/Dockerfile": dockerfile, "shop/go.mod": "", "tools/go": go})
    (project.folder / "tools/go").chmod(0o755)
    for name in "ab":
        [line] = imported(project)[name]["needs"]
        path = {"PATH": f"{project.folder}/tools:{os.environ['PATH']}"}
        subprocess.run(line.split("`")[-2], shell=True, check=True, cwd=project.folder, env=path)
    assert "MISSING" not in project.new("--stack", "--force")
    programs = [project.nodes()[it]["run"][0].removeprefix("/trial/work/") for it in "ab"]
    assert [(project.folder / it).read_text() for it in programs] == ["./cmd/a\n", "./cmd/b\n"]


def test_one_path_cannot_serve_two_builds(project: Project) -> None:
    dockerfile = "FROM gcc AS b\nARG N\nCOPY . .\nRUN make $N\nFROM debian\nCOPY --from=b /out /out\nCMD /out"
    services = "".join(f"  {it}: {{ build: {{ args: [N={it}] }} }}\n" for it in "ab")
    told = project.write(services, {"Dockerfile": dockerfile, "out": ""}).new("--stack")
    assert "MISSING: its own `out`: another command builds that file for b" in told


def test_a_secret_argument_is_not_printed(project: Project) -> None:
    files = {"Dockerfile": "FROM debian\nARG TOKEN\nRUN register $TOKEN\nCMD true", ".env": "TOKEN=hush-7Xy9"}
    told = project.write('  app: { build: { args: ["TOKEN=${TOKEN}"] } }', files).new("--stack")
    assert "type `register " in told and "hush" not in told


@pytest.mark.parametrize("option", ["--repository https://ci:$TOKEN@repo/main", "--arch $TOKEN"])
def test_the_note_about_system_packages_has_no_secret(project: Project, option: str) -> None:
    files = {"Dockerfile": f"FROM alpine\nARG TOKEN\nRUN apk add {option} librdkafka\nCMD true"}
    told = project.write("  app: { build: { args: [TOKEN] } }", files | {".env": "TOKEN=hush-7Xy9"}).new("--stack")
    told += (project.folder / "shop.scenario.json").read_text()
    assert "librdkafka" in told and "hush" not in told and "https://ci" not in told


@pytest.mark.parametrize(
    ("arguments", "lines"),
    [
        ("NPM_TOKEN: hush-7Xy9", "ARG NPM_TOKEN"),
        ("", "ARG NPM_TOKEN=hush-7Xy9"),
        ("", "ENV NPM_TOKEN=hush-7Xy9"),
    ],
)
def test_a_literal_secret_of_a_build_is_hidden(project: Project, arguments: str, lines: str) -> None:
    uses = "RUN register $NPM_TOKEN\nENV JAVA_OPTS=-Dk=$NPM_TOKEN\nENV NPM_TOKEN=\nCMD true"
    files = {"Dockerfile": f"FROM debian\n{lines}\n{uses}"}
    told = project.write(f"  app: {{ build: {{ args: {{ {arguments} }} }} }}", files).new("--stack")
    assert "type `register " in told and "hush" not in told + (project.folder / "shop.scenario.json").read_text()
    assert 'JAVA_OPTS="-Dk=hush-7Xy9"' in (project.folder / "shop.stack/secrets/app.env").read_text()


def test_a_database_behind_a_wrapper_gets_its_recipe(project: Project) -> None:
    services = """\
  db:
    image: postgres:15
    entrypoint: sh -c "echo starting && exec /usr/local/bin/docker-entrypoint.sh postgres -p 5433"
    environment: { POSTGRES_USER: shop }
  direct: { image: "postgres:15", entrypoint: /start.sh, volumes: ["./start.sh:/start.sh"] }
"""
    jobs = ["--run", "app=sleep 9", "--run", "seed=psql -h db", "--ready", "seed=exit", "--run", "late=sleep 9"]
    told = imported(project.write(services, {"start.sh": "exec postgres"}), *jobs)
    assert "PostgreSQL in place of postgres:15, behind its own entry point" in told["db"]["is"]
    assert any("starts `postgres` without" in it for it in told["direct"]["needs"])
    db, _, app, seed, late = project.nodes().values()
    assert db["volumes"] == ["./shop.stack/entrypoint-postgres.sh:/usr/local/bin/docker-entrypoint.sh:ro"]
    assert (db["ready"]["run"][-1], seed["env"]["PGUSER"], "PGUSER" in app["env"]) == ("5433", "shop", False)
    assert ("app" in seed["after"], "seed" in late["after"], "app" in late["after"]) == (True, True, False)


def test_commands_are_shown_as_they_are_typed(project: Project) -> None:
    services = """\
  collector: { image: otel/opentelemetry-collector-contrib, command: ["--config=/conf/collector.yaml"] }
  worker: { image: alpine, command: [bash, -c, "echo \\"waiting\\" &&\\nsleep 1\\n"] }
"""
    load = ["--post", "worker:80/{id}", "--header", "Idempotency-Key: {id}", "--verify", "no-such-tool"]
    told = project.write(services).new(*load)
    checked = project.trial("check", "shop")
    assert "MISSING: `no-such-tool`" in told and "the shell" not in told and "secret" not in told + checked
    assert all("""bash -c 'echo "waiting" && > sleep 1 > '""" in it for it in (told, checked))


def test_without_any_own_service_nothing_is_written(project: Project) -> None:
    services = "  cache: { image: 'redis:7' }\n  orders: { image: example/orders, depends_on: [cache] }\n"
    told = project.write(services).new("--stack", code=2)
    assert "none of your own services would run; `orders` is left out" in told
    assert "`--run orders=COMMAND`" in told and "`docker compose pull orders`" in told
    assert [it.name for it in project.folder.iterdir()] == ["compose.yaml"]


TAKE = f"{JRE}COPY --from=build /a.jar .\nCMD true"


@pytest.mark.parametrize(
    ("dockerfile", "part"),
    [
        (f'{MAVEN}RUN J="$(ls target/*.jar | head -n 1)" && cp "$J" /a.jar\n{TAKE}', "`app/target/*.jar`, for"),
        (f"{MAVEN}RUN cp $(find target -name '*.jar') /a.jar\n{TAKE}", "`app/target/*.jar`, for"),
        (f"{MAVEN}RUN cp $(cat name) /a.jar\n{TAKE}", "Trial cannot follow Dockerfile line 5"),
        (MAVEN + TAKE.replace("/a.jar", "/root/.m2/repository/x/a.jar"), "&& cp ~/.m2/repository/x/a.jar .)`"),
        (MAVEN + TAKE.replace("/a.jar", "/opt/a.jar"), "Then copy the result here: the image has it at /opt/a.jar"),
        (MAVEN.replace("-q", "-o") + TAKE, "mvn package)`"),
        (f"{STAGE}RUN dotnet publish --no-restore -o out\nCMD true", "`dotnet publish -o out`"),
        (f"{JRE}COPY app/target/a.jar .\nCMD true", "`(cd app && sh ./mvnw package -DskipTests)`"),
        (f"{STAGE}COPY b.sh /usr/local/bin/b\nRUN b package\nCMD true", "`sh ./b.sh package`"),
    ],
)
def test_the_advice_works_as_it_is_typed(project: Project, dockerfile: str, part: str) -> None:
    told = " ".join(needs(project, dockerfile, dict.fromkeys(["pom.xml", "app/pom.xml", "app/mvnw", "b.sh"], "")))
    assert part in told and "$(...)" not in told and "Remove" not in told


def test_a_module_is_built_from_its_parent(project: Project) -> None:
    files = {"pom.xml": "<module>app</module>", "app/pom.xml": ""}
    [line] = needs(project, f"{JRE}COPY app/target/a.jar .\nCMD true", files)
    assert line.endswith("Type `mvn package -DskipTests`")


def test_the_advice_for_images_names_the_compose_file(project: Project) -> None:
    project.write("  own: { build: . }\n  other: { image: example/other }\n", {"Dockerfile": "FROM debian"})
    (project.folder / "compose.yaml").rename(project.folder / "dev.yaml")
    words = ["new", "shop", "--from", "dev.yaml", "--no-images"]
    compose = "docker compose -f dev.yaml"
    assert f"`{compose} build own && {compose} pull other`" in project.trial(*words, code=2)
    assert f"`{compose} build own` and drop `--no-images`" in project.trial(*words, "--run", "idle=sleep 9")


@pytest.mark.parametrize("edit", ["mv prod.conf app.conf", "cp prod.conf app.conf", "echo a > app.conf", "rm app.conf"])
@pytest.mark.parametrize("end", ["CMD true", TAKE.replace("/a.jar", "/src/target/a.jar")])
def test_a_change_of_the_sources_before_a_build_stays_missing(project: Project, edit: str, end: str) -> None:
    files = dict.fromkeys(["app/prod.conf", "app/app.conf", "app/target/a.jar"], "")
    [line] = needs(project, MAVEN.replace("RUN", f"RUN {edit}\nRUN") + end, files)
    assert line.startswith("the effect of Dockerfile line 4, which changes the sources")


def test_dummy_sources_are_no_change(project: Project) -> None:
    dockerfile = f"{STAGE}RUN echo a > main.rs && cargo build\nCOPY . .\nRUN cargo build\nCMD true"
    assert needs(project, dockerfile, {"main.rs": ""}) == []


@pytest.mark.parametrize(
    "line",
    [
        "curl -s https://example.invalid/a | jq -r .url > url",
        "poetry export | pip install no-such -r /dev/stdin",
        "curl -o /tmp/k.tgz https://example.invalid/k.tgz && tar -xzf /tmp/k.tgz && rm /tmp/k.tgz",
    ],
)
def test_a_command_is_not_advised_without_its_input(project: Project, line: str) -> None:
    [told] = needs(project, f"{JRE}RUN {line}\nCMD true")
    assert "Dockerfile line 3" in told and "that line does" in told


def test_a_download_without_a_url_is_missing(project: Project) -> None:
    [line] = needs(project, f"{JRE}RUN wget --input-file url\nCMD true")
    assert line.startswith("the effect of Dockerfile line 3")


@pytest.mark.parametrize(
    "dockerfile",
    [
        "FROM maven\nCOPY app/pom.xml /opt/a/\nRUN mvn -f /opt/a/pom.xml package\nCMD java -jar /opt/a/target/a.jar",
        f"{MAVEN}{JRE}COPY --from=build /usr/share/maven /opt/maven\nCOPY --from=build /root/.m2 /opt/.m2\nCMD true",
        "FROM java:8\nCMD true",
    ],
)
def test_a_built_maven_project_lacks_nothing(project: Project, dockerfile: str) -> None:
    assert needs(project, dockerfile, {"app/pom.xml": "", "app/target/a.jar": ""}) == []


def test_a_base_image_is_left_out(project: Project) -> None:
    services = """\
  app: { build: ., depends_on: [base] }
  base: { image: own, build: { dockerfile_inline: FROM maven } }
  idle: { build: { dockerfile_inline: FROM maven } }
"""
    told = imported(project.write(services, {"Dockerfile": "FROM own\nCMD true"}))
    assert "base image" in told["base"]["is"] and not told["base"].get("needs")
    assert "`--without idle`" in told["idle"]["needs"][0]


def test_a_bind_from_a_windows_drive_gets_a_note(project: Project) -> None:
    project.write('  app: { build: ., volumes: ["C:/Users/me/.m2:/root/.m2"] }', {"Dockerfile": f"{JRE}CMD true"})
    assert "has a colon" in " ".join(project.new("--stack").split())
