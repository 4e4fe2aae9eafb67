"""Are the costs true that the files below deploy/ name, and do their other numbers fit each other?"""

import math
import re
import sys
from pathlib import Path

import yaml

DEPLOY = Path(__file__).parent
README = (DEPLOY / "README.md").read_text(encoding="utf-8")


def minutes(text):
    """`90m` or `1h` in minutes."""
    number, unit = re.fullmatch(r"(\d+)([mh])", text).groups()
    return int(number) * {"m": 1, "h": 60}[unit]


def number(text):
    return int(text.replace(",", ""))


def total(terms):
    """`4 machines × 60 min + 10 min to join` as the factors of the first term, and the sum."""
    factors = [[number(it) for it in re.findall(r"\d[\d,]*", term)] for term in terms.split(" + ")]
    return factors[0], sum(math.prod(term) for term in factors)


def cost(file, *factors):
    """The line about the cost of a night names these factors, and adds up. The table in README.md has its sum."""
    text = (DEPLOY / file).read_text(encoding="utf-8")
    unit = r"(?:CPU )?min"
    found = re.search(rf"# Cost[^:]*: (.+?) = (\S+) {unit} a night, × 30 = (\S+) {unit} a month", text)
    assert found, f"{file} does not say what a night costs"
    named, sum_of_night = total(found[1])
    assert named == list(factors), f"{file} says {named}, but takes {list(factors)}"
    assert sum_of_night == number(found[2]), f"{file}: {found[1]} is {sum_of_night}"
    assert sum_of_night * 30 == number(found[3]), f"{file}: a month is {sum_of_night * 30}"
    row = next((row for row in README.splitlines() if row.startswith("|") and f"`deploy/{file}`" in row), "")
    assert f"{found[3]} " in row, f"README.md: the row of {file} lacks {found[3]}"


def read(file):
    return yaml.safe_load((DEPLOY / file).read_text(encoding="utf-8"))


def fits(file, limit, time):
    """After the search there are 15 minutes for new failures, each of which is shrunk for up to 30 s."""
    assert limit >= time + 15, f"{file}: a search of {time} min has a limit of {limit} min"


def github():
    fuzz = read("github/fuzz.yml")["jobs"]["shard"]
    machines = len(fuzz["strategy"]["matrix"]["shard"])
    push, night = (minutes(it) for it in re.findall(r"'(\d+m)'", fuzz["env"]["TRIAL_TIME"]))
    cost("github/fuzz.yml", machines, night)
    fits("github/fuzz.yml", fuzz["timeout-minutes"], night)
    line = re.search(r"Each push to a pull request: (.+?) = (\d+) min", (DEPLOY / "github/fuzz.yml").read_text("utf-8"))
    assert total(line[1]) == ([machines, push], number(line[2])), line[0]

    scenarios = read("github/scenarios.yml")
    time = minutes(scenarios["env"]["TRIAL_TIME"])
    cost("github/scenarios.yml", 1, time)
    fits("github/scenarios.yml", scenarios["jobs"]["trial"]["timeout-minutes"], time)

    nightly = read("github/nightly.yml")["jobs"]["nightly"]
    machines = nightly["strategy"]["matrix"]["part"]
    parts = re.search(r'^all="(.+)"$', (DEPLOY.parent / ".ci/nightly").read_text("utf-8"), re.MULTILINE)[1].split()
    assert machines == parts, f"github/nightly.yml has machines for {machines}, but .ci/nightly has the parts {parts}"
    cost("github/nightly.yml", len(machines), nightly["timeout-minutes"])

    release = read("github/release.yml")["jobs"]["build"]
    line = f"{len(release['strategy']['matrix']['include'])} machines, for {release['timeout-minutes']} min each"
    assert line in (DEPLOY / "github/release.yml").read_text("utf-8"), f"github/release.yml: {line}"

    longest = sum(job["timeout-minutes"] for job in read("github/pages.yml")["jobs"].values())
    line = f"1 machine, for {longest} min at most"
    assert line in (DEPLOY / "github/pages.yml").read_text("utf-8"), f"github/pages.yml: {line}"


def gitlab():
    pipeline = read("gitlab/scenarios.yml")
    time = minutes(pipeline["variables"]["TRIAL_TIME"])
    cost("gitlab/scenarios.yml", pipeline["search"]["parallel"], time)
    fits("gitlab/scenarios.yml", int(pipeline["search"]["timeout"].removesuffix(" minutes")), time)


def kubernetes():
    file = "kubernetes/nightly.yaml"
    _, search, report = yaml.safe_load_all((DEPLOY / file).read_text(encoding="utf-8"))
    job = search["spec"]["jobTemplate"]["spec"]
    pod = job["template"]["spec"]["containers"][0]
    env = {it["name"]: it.get("value") for it in pod["env"]}
    limits = pod["resources"]["limits"]
    cpus, time = int(limits["cpu"]), minutes(env["TRIAL_TIME"])
    cost(file, job["completions"], cpus, time)
    fits(file, job["activeDeadlineSeconds"] // 60, time)
    assert env["TRIAL_SHARDS"] == str(job["completions"]) == str(job["parallelism"]), env
    # Each run may take 2 GiB, and one more is for the program itself.
    assert int(limits["memory"].removesuffix("Gi")) >= 2 * cpus + 1, limits

    def begins(cron_job):
        minute, hour = cron_job["spec"]["schedule"].split()[:2]
        return int(hour) * 3600 + int(minute) * 60

    grace = job["template"]["spec"]["terminationGracePeriodSeconds"]
    over = begins(search) + search["spec"]["startingDeadlineSeconds"] + job["activeDeadlineSeconds"] + grace
    assert begins(report) >= over, f"{file}: the report begins before the search has ended"


def slurm():
    array = (DEPLOY / "slurm/fuzz.sbatch").read_text(encoding="utf-8")
    submit = (DEPLOY / "slurm/submit").read_text(encoding="utf-8")
    tasks = re.search(r"--array=1-(\d+)", array)[1]
    cpus = re.search(r"--cpus-per-task=(\d+)", array)[1]
    cost("slurm/submit", int(tasks), int(cpus), minutes(re.search(r"^  time=(\w+)$", submit, re.MULTILINE)[1]))


for check in (github, gitlab, kubernetes, slurm):
    try:
        check()
    except AssertionError as error:
        sys.exit(f"deploy/{error}")
print("deploy: the costs are true")
