"""Programs find the authority of the stubs in the trust stores that they open. Needs curl."""

import re
import shutil
import subprocess
from pathlib import Path

from containers import Image, Project, entry, tar
from test_http import printed, run, shell, stub

SYSTEM = Path("/etc/ssl/certs/ca-certificates.crt")
ROOTS = re.findall(r"(?s)-----BEGIN.*?-----END CERTIFICATE-----\n", SYSTEM.read_text())
BUNDLE = "".join(ROOTS[:2])
CURL = "env -i curl -s -o /dev/null -w '<%{http_code}>\\n' --capath /none https://pay"


def test_bundles_get_the_authority_and_other_files_stay(folder):
    files = {"sdk/data/ca-certificates.crt": BUNDLE, "private-ca.pem": ROOTS[0], "declared": ROOTS[0]}
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    app = shell(*(f"{CURL} --cacert {it}" for it in [SYSTEM, *files]), f"{CURL} --tls-max 1.2")
    app["program"]["env"] = {"NODE_EXTRA_CA_CERTS": "declared"}
    first, second = (run(folder, app, stub(https=True)) for _ in range(2))
    assert re.findall(r"<(\d+)>", printed(folder)) == ["200", "200", "000", "200", "200"]
    assert "Clients must use https, and trust /tmp/stubs/ca.pem" in first
    assert re.findall(r"trace \w+", first) == re.findall(r"trace \w+", second) != []
    assert (folder / "sdk/data/ca-certificates.crt").read_text() == BUNDLE


def test_without_https_a_bundle_stays(folder):
    (folder / "cacert.pem").write_text(BUNDLE)
    run(folder, shell('echo "<$(grep -c BEGIN cacert.pem)>"'), stub())
    assert "<2>" in printed(folder)


def test_a_bundle_in_an_image_gets_the_authority(tmp_path):
    cat = shutil.which("cat")
    libraries = re.findall(r"/\S+", subprocess.check_output(["ldd", cat], text=True))
    layer = tar(
        *(entry(it[1:], Path(it).read_bytes()) for it in [cat, *libraries]),
        entry("etc/pki/tls-ca-bundle.pem", BUNDLE.encode(), 0o444),
        entry("etc/ssl/cert.pem -> ../pki/tls-ca-bundle.pem"),
    )
    project = Project(tmp_path)
    (project.folder / "image.tar").write_bytes(Image(layer).archive())
    names = ["/etc/pki/tls-ca-bundle.pem", "/etc/ssl/cert.pem", "/tmp/stubs/ca.pem"]
    app = {"program": {"name": "app", "image": "./image.tar", "run": [cat, *names]}}
    project.run(workload=[app, stub(https=True)])
    found = re.findall(r"(?s)-----BEGIN.*?-----END CERTIFICATE-----", "\n".join(project.printed()))
    assert found == [*(it.strip() for it in ROOTS[:2]), found[-1]] * 2 + found[-1:]
