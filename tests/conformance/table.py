"""Prints what the clients have found as a table, and ends with 1 if something should work and does not."""

import os
import pathlib
import sys

FEATURES = [
    "metadata", "create topic", "acks 0", "acks 1", "acks all", "gzip", "snappy", "lz4", "zstd",
    "keys, headers, timestamps", "idempotent producer", "from the beginning", "from an offset", "from a time",
    "900 kB message", "unknown topic", "topic created by asking", "message too large", "leader killed: exactly once",
    "group goes on where it was", "two members share", "cooperative rebalance", "static members",
    "groups described and deleted", "coordinator killed", "KIP-848 groups", "KIP-848 static members",
    "KIP-848 regular expressions", "KIP-848 coordinator killed", "KIP-848 from classic and back",
    "transactional produce", "transaction aborted", "read committed", "second instance fences the first",
    "offsets in a transaction", "coordinator killed before the markers", "share group", "share group, kill -9",
    "reads from a follower", "configurations", "delete topic",
]
# Features that only these clients try. The cells of the others stay empty.
TRIED_BY = {"reads from a follower": ("confluent-kafka", "java"), "no certificate": ("confluent-kafka", "franz-go", "java")}
TRIED_BY |= {"share group": ("confluent-kafka",), "share group, kill -9": ("confluent-kafka",)}
# The programs that come with Kafka, which are tried along with its own client.
PROGRAMS = [
    "kafka-topics", "kafka-topics --describe", "kafka-verifiable-producer, -consumer", "kafka-console-producer, -consumer", "kafka-consumer-groups",
    "kafka-consumer-groups, KIP-848",
    "kafka-console-share-consumer", "kafka-verifiable-share-consumer", "kafka-share-groups",
    "kafka-get-offsets, -delete-records", "kafka-leader-election", "kafka-reassign-partitions",
    "kafka-metadata-quorum", "kafka-dump-log",
    "kafka-configs", "kafka-broker-api-versions", "kafka-replica-verification",
]
if not os.environ.get("SHORT"):
    PROGRAMS += ["MirrorMaker 2", "kafka-transactions", "kafka-features", "kafka-dump-log, transactions"]
    PROGRAMS += [
        "kafka-features, rolling upgrade", "kafka-configs, brokers", "kafka-configs, groups",
        "kafka-reassign-partitions --throttle, --verify", "kafka-reassign-partitions --cancel",
        "reassignment during kill -9", "kafka-log-dirs", "kafka-reassign-partitions, log_dirs",
        "kafka-metadata-quorum add-controller", "kafka-metadata-quorum remove-controller", "kafka-cluster unregister",
    ]
if os.environ.get("ONLY"):
    FEATURES, PROGRAMS = [], []
if os.environ.get("SECURE") == "SASL_SSL":
    FEATURES += ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", "wrong password", "authenticates again", "missing right"]
    PROGRAMS += ["kafka-acls", "kafka-configs, SCRAM"]
if os.environ.get("SECURE") == "SSL":
    FEATURES += ["no certificate", "missing right"]
    PROGRAMS += ["kafka-acls", "keytool, PKCS12"]


def read(path):
    """What a client printed: a line a feature, `feature|ok`, `feature|-` where it has none, or `feature|why not`."""
    if not path.exists():
        return None
    lines = (line.split("|", 1) for line in path.read_text().splitlines() if "|" in line)
    return {feature: outcome for feature, outcome in lines}


def main():
    work, clients = pathlib.Path(sys.argv[1]), sys.argv[2:]
    results = {client: read(work / f"{client}.result") for client in clients}
    failed = []
    versions = [(results[client] or {}).get("version", "") for client in clients]
    heads = [f"{client} {version}".strip() for client, version in zip(clients, versions)]
    print("| | " + " | ".join(heads) + " |")
    print("|---" * (len(clients) + 1) + "|")
    for feature in FEATURES + (PROGRAMS if "java" in clients else []):
        cells = []
        for client in clients:
            if client not in TRIED_BY.get(feature, clients):
                cells.append("")
                continue
            found = results[client]
            foreign = feature in PROGRAMS and client != "java"
            outcome = "-" if foreign else "not installed" if found is None else found.get(feature, "not tried")
            if outcome not in ("ok", "-", "not installed"):
                failed.append(f"{client}: {feature}: {outcome}")
                outcome = "**no**"
            cells.append(outcome)
        print(f"| {feature} | " + " | ".join(cells) + " |")
    for client, found in results.items():
        if found is None:
            failed.append(f"{client}: it could not be installed")
        elif "ok" not in found.values():
            failed.append(f"{client}: no feature passed")
    sys.stdout.flush()
    for client in dict.fromkeys(line.split(":", 1)[0] for line in failed):
        said = work / f"{client}.err"
        if said.exists():
            print(f"the end of {said}:", *said.read_text(errors="replace").splitlines()[-60:], sep="\n", file=sys.stderr)
    for line in failed:
        print(line, file=sys.stderr)
    return 1 if failed else 0


sys.exit(main())
