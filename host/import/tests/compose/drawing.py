"""Draws compose projects from Compose's own schema: all keys and forms, in several files, with variables and tags."""

import json
import random
import re
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

type Json = Any


@dataclass
class Raw:
    """YAML as it is, such as `010`."""

    text: str


@dataclass
class Tagged:
    tag: str
    value: Json


# These keys are drawn more often, so that several files of a project set them.
FREQUENT = """build command configs depends_on deploy entrypoint env_file environment expose healthcheck links networks
ports pre_start secrets tmpfs volumes"""
TIMES = ["10s", "1m30s", "1.5s", "500ms", "1h", "0s", "${TIME:-7s}"]
SIZES = ["512m", "1g", "1.5G", "64MB", "1048576"]
TEXTS = ["one", "two words", "a=b", "{name}", "$$HOME", "${A}", "$B-x", "${UNSET}", "${UNSET:-d}", "${EMPTY-e}", "é"]
TEXTS += ["${EMPTY:-${A}}", "${A:+p}", "${UNSET+q}", "${A:?m}", "${COMPOSE_PROJECT_NAME}", "${OF_SHELL}", "5$", "#x"]
PLAIN = ["1.10", "010", "08", "0x1f", "1_0", "1e3", "True", "no", "2024-01-31", "12:30", "~", "-.5", "7", "false"]
WORDS = ["run", "--to=1", '"a b"', "'c \\n'", '"d\\ne"', "f\\ g", '""', "$$(h i)", "`j k`", "$A", "2>&1", "&&", "\n"]
PORTS = ["80", "8080:80", "127.0.0.1:8081:81", "9000-9002:9000-9002", "9100-9109:91", "53:53/udp", "[::1]:8082:82/tcp"]
PORTS += ["${PORT:-8083}:83", "127.0.0.1::84", "3000-3001"]
SOURCES = ["./x", "../y", "/srv/z", "~/h", ".", "./${A:-d}/w"]
TARGETS = ["/data", "/data/", "/etc/app", "/app/../opt"]
LINES = ["A=file", "B=${A}-file", "export C = c # d", "D='$A # \\n'", 'E="${B:-}\\t\\"\\$A"', "F", "A", "G: colon"]
LINES += ['H="two\nlines"', "I=a#b\t#c", "# comment", "", "EMPTY=", 'J="x" # y', "A=${A}2", "K=$OF_SHELL$C"]
RAW_LINES = ["A=pa$word", 'B="q"', "C=x #y ", "  D=1", "# comment", "OF_SHELL", "UNSET"]
NAMES = ["A", "B", "C", "F", "EMPTY", "UNSET", "OF_SHELL", "INNER"]

# Values that must have a syntax, by the end of their path.
CHOICES: dict[str, list[Json]] = {
    r"\.(interval|timeout|start_period|start_interval|delay|monitor|window)": TIMES,
    r"\.(stop_grace_period|pull_refresh_after)": TIMES,
    r"\.(mem_limit|memswap_limit|mem_reservation|memory|shm_size|rate|size)": SIZES,
    r"\.image": ["acme/app", "acme/app:${A:-1}", "postgres:17"],
    r"\.(container_name|hostname|aliases\[\])": ["one", "two", "${COMPOSE_PROJECT_NAME}_x", "n${A}"],
    r"\.restart_policy\.condition": ["none", "any", "on-failure"],
    r"\*\.restart": ["no", "always", "unless-stopped", "on-failure", "on-failure:3"],
    r"\.(scale|replicas)": [0, 1, 1, 2, "${COUNT:-3}"],
    r"\.profiles\[\]": ["big", "big", "small"],
    r"\.pull_policy": ["always", "never", "daily"],
    r"\.network_mode": ["host", "bridge", "none"],
    r"\.ports\[\]\.target": [80, "81"],
    r"\.ports\[\]\.published": [8080, "8081", "9100-9109"],
    r"\.host_ip": ["127.0.0.1"],
    r"\.protocol": ["tcp", "tcp", "udp"],
    r"\.expose\[\]": [80, "81", "82/tcp", "83/udp", "90-92"],
    r"\.build\.context": ["app", ".", "../other", "./${A}"],
    r"\.(subpath|dockerfile)": ["a", "b/c"],
    r"\.extra_hosts": [["db=10.0.0.1"], {"db": "10.0.0.2"}],
    r"\.ssh": [["default"]],
    r"\.(oom_score_adj|cpu_count|cpu_percent)": [1, "2"],
    r"\.additional_contexts": [["lib=./lib"], {"lib": "./lib"}],
    r"\.label_file": ["/dev/null", ["/dev/null"]],
    r"\.gpus\[\]\.count|\.devices\[\]\.count": [1],
    r"(configs|secrets)\[\]\.mode|\.tmpfs\.mode": [Raw("0440")],
    r"(configs|secrets)\[\]\.target": ["/etc/one", "two", "/run/secrets/s1"],
    r"^(configs|secrets)\.\*\.file": ["./one.txt", "two.txt", "~/three"],
    r"^(configs|secrets)\.\*\.environment": ["OF_SHELL"],
    r"^volumes\.\*\.name": ["shared", "other"],
    r"^volumes\.\*\.driver": ["local", "local", "nfs"],
    r"^volumes\.\*\.driver_opts": [
        {"type": "none", "o": "bind", "device": "./x"},
        {"type": "none", "o": "bind,rw", "device": "/srv/x"},
        {"type": "tmpfs", "device": "tmpfs", "o": "size=1m"},
        {"type": "nfs", "device": ":/export"},
    ],
}
# Of each group, a map gets only one key.
EXCLUSIVE = [["dockerfile", "dockerfile_inline"], ["network_mode", "networks"], ["count", "device_ids"]]
EXCLUSIVE += [["platform", "build"], ["cpus", "mem_limit", "mem_reservation", "pids_limit", "scale", "deploy"]]


def resolved(node: Json, schema: Json) -> Json:
    return schema["$defs"][node["$ref"].rsplit("/", 1)[1]] if "$ref" in node else node


class RandomProject:
    def __init__(self, schema: Json, seed: int) -> None:
        self.schema = schema
        self.random = random.Random(seed)
        self.files: dict[str, str] = {}
        # The paths of the keys that were drawn.
        self.keys: set[str] = set()
        # The folder of the file that is being drawn, and the services that its next service may refer to.
        self.folder = ""
        self.earlier: list[str] = []
        self.draw_project()

    def text(self) -> str:
        return "".join(f">>> {name}\n{text}\n" for name, text in self.files.items())

    def chance(self, share: float) -> bool:
        return self.random.random() < share

    def some[T](self, among: list[T], most: int = 3) -> list[T]:
        return self.random.sample(among, self.random.randint(min(1, len(among)), min(most, len(among))))

    def draw_project(self) -> None:
        settings = ["COMPOSE_PROFILES=big", "COMPOSE_PROJECT_NAME=of-env", "COUNT=1", "TIME=2m", "PORT=1", "YES=yes"]
        lines = ["A=dot", "EMPTY=", *self.some(LINES[1:5]), *self.some(settings)]
        main: dict[str, Json] = {}
        later: dict[str, Json] = {}
        if self.chance(0.35):
            self.folder = "sub/"
            self.files["sub/.env"] = "A=inner\nINNER=inner"
            self.files["sub/other.env"] = "INNER=other"
            self.files["sub/compose.yaml"] = self.yaml(self.resources("2") | {"services": self.services(["inc"])})
            extra = self.some([("env_file", "sub/other.env"), ("project_directory", "sub")])
            main["include"] = [self.random.choice(["sub/compose.yaml", {"path": ["sub/compose.yaml"], **dict(extra)}])]
            self.keys |= {"include", "include[].path", *(f"include[].{key}" for key, _ in extra)}
        self.folder = "base/"
        bases = self.services(["root", "leaf"], is_base=True)
        self.files["base/common.yaml"] = self.yaml({"services": bases})
        self.folder = ""
        names = ["api", "db.1", "worker"][: self.random.randint(1, 3)]
        main |= self.resources("1") | {"services": self.services(names)}
        if "include" in main and self.chance(0.3):
            self.earlier = []
            main["services"]["inc"] = self.service(is_change=True)
        for key, value in {"name": self.random.choice(["Shop", "${A}-x"]), "version": "3.8", "x-own": [1]}.items():
            if self.chance(0.3):
                main[key] = value
                self.keys.add(key)
        if self.chance(0.6):
            later = {"services": {}}
            for name in self.some(names):
                self.earlier = names[: names.index(name)]
                later["services"][name] = self.service(is_change=True, like=main["services"][name])
        if self.chance(0.12):
            self.add_mistake(self.random.choice(list((later or main)["services"].values())))
        self.files["compose.yaml"] = self.yaml(main)
        match self.random.randrange(4) if later else None:
            case 0:
                self.files["compose.yaml"] += "\n---\n" + self.yaml(later)
            case 1:
                self.files["prod.yaml"] = self.yaml(later)
                lines.append("COMPOSE_FILE=compose.yaml:prod.yaml")
            case 2 | 3:
                self.files["compose.override.yaml"] = self.yaml(later)
        self.files[".env"] = "\n".join(lines)

    def add_mistake(self, service: dict[str, Json]) -> None:
        mistakes: list[dict[str, Json]] = [{"enviroment": {}}, {"user": 5}, {"depends_on": ["nobody"]}]
        mistakes += [{"hostname": "${UNSET:?}"}, {"volumes": ["none:/n"]}, {"command": "a (b)"}, {"ports": ["x:y"]}]
        mistakes += [{"healthcheck": {"tests": "x"}}, {"deploy": {"resources": {"limit": {}}}}, {"hostname": "${1}"}]
        service.update(self.random.choice(mistakes))

    def resources(self, suffix: str) -> dict[str, Json]:
        """Services refer to those with the suffix 1, and within an included project to its own."""
        found: dict[str, Json] = {}
        for kind in ["volumes", "networks", "configs", "secrets", "models"]:
            [node] = self.schema["properties"][kind]["patternProperties"].values()
            names = [f"{kind[0]}{it}" for it in (suffix, suffix * 2)]
            found[kind] = {name: self.resource(kind, resolved(node, self.schema)) for name in names}
            self.keys.add(kind)
        return found

    def resource(self, kind: str, node: Json) -> Json:
        keys = [key for key in node["properties"] if self.chance(0.3) or key in node.get("required", [])]
        if kind in ("configs", "secrets"):
            sources = [key for key in ("file", "environment", "content", "external") if key in node["properties"]]
            # Compose rejects a config with `environment` in an included file, because it fills in `content` first.
            sources = [key for key in sources if (self.folder, kind, key) != ("sub/", "configs", "environment")]
            keys = [key for key in keys if key not in ("file", "environment", "content", "external")]
            keys.append(self.random.choice(sources))
        if "external" in keys:
            self.keys |= {f"{kind}.*.external", f"{kind}.*.external.name"}
            return {"external": self.random.choice([True, {"name": "outer"}])}
        return self.fields(node, keys, f"{kind}.*")

    def reference(self, kind: str) -> str:
        return kind[0] + ("2" if self.folder == "sub/" else "1") * self.random.randint(1, 2)

    def services(self, names: list[str], *, is_base: bool = False) -> dict[str, Json]:
        found: dict[str, Json] = {}
        self.keys.add("services")
        for name in names:
            self.earlier = [] if is_base else list(found)
            bases: list[Json] = [*found, *({"service": it} for it in found)]
            if not self.folder:
                bases += [{"file": "base/common.yaml", "service": it} for it in ("root", "leaf")]
            is_extending = bool(bases) and self.chance(0.4)
            found[name] = self.service(is_change=is_extending)
            if is_extending:
                found[name]["extends"] = self.random.choice(bases)
                self.keys |= {f"services.*.extends{it}" for it in ("", ".file", ".service")}
            else:
                found[name].setdefault("build" if self.chance(0.2) else "image", "acme/app")
        return found

    def service(self, *, is_change: bool, like: dict[str, Json] | None = None) -> dict[str, Json]:
        node = self.schema["$defs"]["service"]
        keys = self.some(list(node["properties"]), 10) + self.some(FREQUENT.split(), 6) + self.some(list(like or []), 4)
        service = self.fields(node, [key for key in keys if key != "extends"], "services.*")
        return self.with_tags(service) if is_change else service

    def with_tags(self, fields: dict[str, Json]) -> dict[str, Json]:
        for key, value in fields.items():
            if key not in ("image", "build", "condition", "type", "soft", "hard") and self.chance(0.15):
                # A tag makes a text of a number.
                is_reset = self.chance(0.5) or not isinstance(value, list | dict | str)
                fields[key] = Tagged("!reset", None) if is_reset else Tagged("!override", value)
            elif isinstance(value, dict):
                fields[key] = self.with_tags(dict(value))
            # Compose fails to merge some valid forms of these.
            if key in ("gpus", "ssh", "extra_hosts", "no_cache_filter"):
                fields[key] = Tagged("!override", value)
        return fields

    def fields(self, node: Json, keys: list[str], path: str) -> dict[str, Json]:
        keys = list(dict.fromkeys(keys))
        for group in EXCLUSIVE if path == "services.*" else [EXCLUSIVE[0], EXCLUSIVE[2]]:
            for key in [key for key in keys if key in group][1:]:
                keys.remove(key)
        self.keys.update(f"{path}.{key}" for key in keys)
        return {key: self.value(node["properties"][key], f"{path}.{key}") for key in keys}

    def value(self, node: Json, path: str) -> Json:
        node = resolved(node, self.schema)
        if "oneOf" in node:
            node = resolved(self.random.choice(node["oneOf"]), self.schema)
        kinds = node["type"] if isinstance(node["type"], list) else [node["type"]]
        if special := self.special(path, kinds):
            return special()
        for pattern, choices in CHOICES.items():
            if re.search(f"({pattern})$", path) and "properties" not in node and "boolean" not in kinds:
                return self.random.choice(choices)
        if "enum" in node:
            return self.random.choice(node["enum"])
        if "array" in kinds:
            items = [self.value(node["items"], f"{path}[]") for _ in range(self.random.randint(1, 3))]
            return list({repr(it): it for it in items}.values())
        if "object" in kinds:
            return self.mapping(node, path)
        if "number" in kinds or "integer" in kinds:
            return self.random.randint(1, 9)
        if "boolean" in kinds:
            return self.random.choice([True, False, *(["true", "${YES:-false}"] if "string" in kinds else [])])
        return (
            self.random.choice(TEXTS[:5] if node.get("uniqueItems") or "[]" in path else TEXTS)
            if "string" in kinds
            else None
        )

    def mapping(self, node: Json, path: str) -> dict[str, Json]:
        patterns = [inner for pattern, inner in node.get("patternProperties", {}).items() if pattern != "^x-"]
        if patterns:
            key = path.rsplit(".", 1)[1]
            named = {
                "depends_on": self.some(self.earlier),
                "networks": [self.reference("n")],
                "models": [self.reference("m")],
            }
            return {
                name: self.value(patterns[0], f"{path}.*") for name in named.get(key, self.some(["nofile", "core"]))
            }
        required = [
            *node.get("required", []),
            *(["target"] if path.endswith(("ports[]", "watch[]", "*.devices[]")) else []),
        ]
        keys = [key for key in node.get("properties", {}) if key in required or self.chance(0.45)]
        if path.endswith("volumes[]"):
            kind = self.random.choice(["bind", "bind", "volume", "volume", "volume", "tmpfs", "image"])
            own = [key for key in [*keys, kind] if key in ("read_only", "consistency", kind)]
            source = self.random.choice(SOURCES) if kind == "bind" else self.reference("volumes")
            self.keys.update(f"{path}.{key}" for key in ("type", "source", "target"))
            mount = self.fields(node, own, path) | {"type": kind, "target": self.random.choice(["/data", "/srv"])}
            return mount | ({"source": source} if kind != "tmpfs" else {})
        if path.endswith(("configs[]", "secrets[]")):
            self.keys.add(f"{path}.source")
            return self.fields(node, keys, path) | {"source": self.reference(path.rsplit(".", 1)[1])}
        if path.endswith("env_file[]"):
            is_raw = "format" in keys
            self.keys.update(f"{path}.{key}" for key in keys)
            file = {"path": "missing.env", "required": False} if "required" in keys else {"path": self.env_file(is_raw)}
            return file | ({"format": "raw"} if is_raw else {})
        return self.fields(node, keys, path)

    def env_file(self, is_raw: bool = False) -> str:
        name = f"{'raw' if is_raw else 'own'}{self.random.randint(1, 2)}.env"
        self.files.setdefault(self.folder + name, "\n".join(self.some(RAW_LINES if is_raw else LINES, 6)))
        return name

    def special(self, path: str, kinds: list[str]) -> Callable[[], Json] | None:
        """Draws the values that refer to others, and those that are worth more variety."""
        choice, key = self.random.choice, path.rsplit(".", 1)[1]
        others = self.some(self.earlier)
        if key in ("environment", "args") and path.startswith("services"):
            values = [*TEXTS, *map(Raw, PLAIN)]
            if kinds == ["array"]:
                return lambda: [choice([it, f"{it}={choice(TEXTS)}", f"{it}=1"]) for it in self.some(NAMES, 4)]
            return lambda: {it: choice(values) for it in self.some(NAMES, 4)}
        options = ["", "", ":ro", ":ro,z", ":rw", ":nocopy"]
        by_form: dict[tuple[str, str], Callable[[], Json]] = {
            ("command", "string"): lambda: " ".join(self.some(WORDS, 5)),
            ("entrypoint", "string"): lambda: choice(["", " ".join(self.some(WORDS))]),
            ("entrypoint", "array"): lambda: choice([[], [""], self.some(TEXTS)]),
            ("test", "array"): lambda: [choice(["CMD", "CMD-SHELL", "NONE"]), *self.some(TEXTS)],
            ("depends_on", "array"): lambda: others,
            ("links", "array"): lambda: [it + choice(["", ":alias"]) for it in others],
            ("volumes_from", "array"): lambda: [choice([it, f"{it}:ro", f"container:{it}"]) for it in others],
            ("ipc", "string"): lambda: choice(["host", *(f"service:{it}" for it in others)]),
            ("networks", "array"): lambda: self.some(["default", self.reference("networks")]),
            ("models", "array"): lambda: [self.reference("models")],
            ("configs[]", "string"): lambda: self.reference("configs"),
            ("secrets[]", "string"): lambda: self.reference("secrets"),
            ("env_file", "string"): self.env_file,
            ("env_file[]", "string"): self.env_file,
            ("ports[]", "string"): lambda: choice(PORTS),
            ("devices[]", "string"): lambda: "/dev/a:/dev/b",
            ("tmpfs", "string"): lambda: choice(["/run", "/tmp:size=1m"]),
            ("tmpfs", "array"): lambda: self.some(["/run", "/tmp:size=1m", "/spool/"]),
            ("volumes[]", "string"): lambda: choice(
                [
                    choice(TARGETS),
                    f"{choice([*SOURCES, *[self.reference('v')] * 4])}:{choice(TARGETS)}{choice(options)}",
                ]
            ),
        }
        return by_form.get((key, kinds[0]))

    def yaml(self, document: dict[str, Json]) -> str:
        """Blocks and brackets in turn. Some maps come through an anchor and a merge key."""
        anchors: list[str] = []
        body = self.block(document, "", anchors).lstrip("\n")
        return "".join(f"x-part{nth}: &part{nth} {text}\n" for nth, text in enumerate(anchors)) + body

    def block(self, value: Json, indent: str, anchors: list[str]) -> str:
        if not isinstance(value, dict | list) or not value or (indent and self.chance(0.25)):
            return " " + self.flow(value, indent[2:])
        if isinstance(value, list):
            return "".join(f"\n{indent}-{self.block(it, indent + '  ', anchors)}" for it in value)
        lines, entries = "", list(value.items())
        # Compose has an internal error for a tag behind a merge key, if the name of the service has a dot.
        if len(indent) >= 4 and self.chance(0.15) and "Tagged" not in repr(entries[-1]):
            anchors.append(self.flow(dict([entries.pop()]), ""))
            lines = f"\n{indent}<<: *part{len(anchors) - 1}"
        return lines + "".join(f"\n{indent}{key}:{self.block(it, indent + '  ', anchors)}" for key, it in entries)

    def flow(self, value: Json, indent: str) -> str:
        gap = f"\n{indent}" if self.chance(0.2) else " "
        match value:
            case Raw(text):
                return text
            case Tagged(tag, inner):
                return f"{tag} {self.flow(inner, indent)}"
            case dict():
                return "{ " + ", ".join(f"{key}: {self.flow(it, indent)}" for key, it in value.items()) + gap + "}"
            case list():
                return "[" + ", ".join(self.flow(it, indent) for it in value) + gap + "]"
            case str() if re.fullmatch(r"[a-z/][\w/:=-]*\w", value) and value not in ("true", "false"):
                return value
            case _:
                return json.dumps(value, ensure_ascii=False)
