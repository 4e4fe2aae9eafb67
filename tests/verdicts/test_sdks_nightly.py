"""Real SDKs and runtimes reach stubs with HTTPS, and accept their tokens. Needs Java, Maven, Node and Go."""

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest
from containers import Image, Project, entry, tar
from test_http import printed, run, shell, stub

CHARGE = {"id": "ch_{seq}", "object": "charge", "description": "{/description}"}
STRIPE = stub("stripe", https=True, hosts=["api.stripe.com"], body=CHARGE)
S3 = stub("s3", https=True, hosts=["orders.s3.eu-west-1.amazonaws.com"], body="")
DYNAMODB = stub("dynamodb", https=True, hosts=["dynamodb.eu-west-1.amazonaws.com"])
LOGIN = stub("login", https=True, hosts=["login.example"], oidc={})
PAY = stub(https=True, body="paid")
QUICK = "-XX:TieredStopAtLevel=1"


@pytest.fixture
def sdks(tmp_path):
    return shutil.copytree(Path(__file__).parent / "sdks", tmp_path / "sdks")


def build(folder, *words):
    subprocess.run(words, cwd=folder, check=True, env=os.environ | {"MAVEN_OPTS": QUICK, "CGO_ENABLED": "0"})


def results(folder, *lines, stubs):
    app = shell(*lines)
    app["program"] |= {"computes": "120s", "tune_jvm": False}
    text = run(folder, app, *stubs, phases={"chaos": "60s", "settle": "5s"})
    return re.findall(r"<([^<>]+)>", printed(folder)), text


def test_stripe_boto3_and_certifi_in_python(sdks):
    # Without these variables, each library has only its own bundle.
    unset = "-u SSL_CERT_FILE -u REQUESTS_CA_BUNDLE -u CURL_CA_BUNDLE"
    line = f"env {unset} AWS_EC2_METADATA_DISABLED=true python calls.py"
    found, text = results(sdks, line, stubs=[STRIPE, S3, DYNAMODB])
    assert found == ["ch_1 python", "aws", "certifi 200"], printed(sdks)
    assert "s3: 1 request, 1 took effect" in text
    assert "dynamodb: 1 request, 1 took effect" in text


def test_stripe_and_jose_in_node(sdks):
    build(sdks, "npm", "install", "--silent", "--ignore-scripts")
    assert results(sdks, "node calls.js", stubs=[STRIPE, LOGIN])[0] == ["ch_1 node", "service-account-node"], printed(
        sdks
    )


def test_stripe_and_spring_security_in_java(sdks):
    build(sdks, "mvn", "-q", "-B", "dependency:copy-dependencies", "-DoutputDirectory=jars")
    build(sdks, "javac", f"-J{QUICK}", "-cp", "jars/*", "Calls.java")
    found, _ = results(sdks, f"java {QUICK} -cp '.:jars/*' Calls", stubs=[STRIPE, LOGIN])
    assert found == ["ch_1 java", "service-account-java"], printed(sdks)


def test_the_trust_stores_of_java(sdks):
    build(sdks, "javac", f"-J{QUICK}", "Get.java", "Stores.java")
    stores = ["cacerts PKCS12 3", "copy.p12 PKCS12 3 changeit", "copy.jks JKS 3 changeit", "kafka.jks JKS 1 changeit"]
    lines = []
    for name, *rest in map(str.split, stores):
        build(sdks, "java", QUICK, "Stores", name, *rest)
        password = "".join(f" -Djavax.net.ssl.trustStorePassword={it}" for it in rest[2:])
        lines.append(f"java {QUICK} -Djavax.net.ssl.trustStore={name}{password} Get https://pay")
    assert results(sdks, *lines, stubs=[PAY])[0] == ["paid", "paid", "paid", "untrusted"], printed(sdks)


def test_java_in_an_image(sdks, tmp_path):
    build(sdks, "javac", f"-J{QUICK}", "Get.java")
    home = Path(shutil.which("java")).resolve().parent.parent
    build(sdks, home / "bin/jlink", f"-J{QUICK}", "--add-modules=java.base", "--output=jre")
    needed = subprocess.run(["ldd", home / "bin/java", *sdks.glob("jre/lib/**/*.so")], capture_output=True, text=True)
    libraries = {
        it for it in re.findall(r"(/\S+) \(0x", needed.stdout) if it.startswith(("/lib", "/usr/lib/x", "/usr/lib/a"))
    }
    files = [it for it in [sdks / "Get.class", *sdks.glob("jre/**/*")] if it.is_file()]
    layer = tar(
        *(entry(it[1:], Path(it).read_bytes()) for it in libraries),
        *(entry(str(it.relative_to(sdks)), it.read_bytes()) for it in files),
        entry("tmp/", mode=0o1777),
    )
    project = Project(tmp_path)
    (project.folder / "image.tar").write_bytes(Image(layer).archive())
    app = {"name": "app", "image": "./image.tar", "run": ["/jre/bin/java", "Get", "https://pay"], "tune_jvm": False}
    project.run(workload=[{"program": app}, PAY])
    assert project.printed() == ["<paid>"]


def test_go_with_the_variable_and_with_the_bundle_of_the_system(sdks):
    build(sdks, "go", "build", "get.go")
    assert results(sdks, "./get https://pay", "env -i ./get https://pay", stubs=[PAY])[0] == ["paid", "paid"]
