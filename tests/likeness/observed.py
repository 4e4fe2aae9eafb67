"""A broker with one network thread and one request handler, Kafka's or Trial's, whose metrics can be read."""

import math
import os
import pathlib
import shutil
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request
from typing import Self

import clusters

SETTINGS = [
    "num.network.threads=1",
    "num.io.threads=1",
    "message.max.bytes=16777216",
    # No segment is rolled: Trial's writes would wait for its flush, and Kafka's would not.
    "log.segment.bytes=2147483647",
    "offsets.topic.replication.factor=1",
    "offsets.topic.num.partitions=1",
    "group.initial.rebalance.delay.ms=0",
]


class Broker:
    """Runs with its data in a folder of its own, until the `with` block ends."""

    name: str

    def command(self) -> list[str]:
        raise NotImplementedError

    def times(self, request: str, part: str) -> tuple[float, float]:
        """How many requests of a kind have ended, and their milliseconds in a part such as `Local`."""
        raise NotImplementedError

    def idle(self) -> tuple[float, float]:
        """The seconds in which the network thread has been idle, and the request handler."""
        raise NotImplementedError

    def __enter__(self) -> Self:
        self.data, self.port = pathlib.Path(tempfile.mkdtemp(prefix="observed-")), clusters.free_port()
        try:
            with open(self.data / "output", "w") as output:
                self.process = subprocess.Popen(
                    self.command(), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=output, text=True
                )
            self.wait()
        except BaseException:
            self.__exit__()
            raise
        return self

    def wait(self) -> None:
        end = time.monotonic() + 600
        while self.process.poll() is None and time.monotonic() < end:
            try:
                return socket.create_connection((clusters.HOST, self.port), 1).close()
            except OSError:
                time.sleep(0.1)
        raise SystemExit(f"{self.name} does not start:\n{(self.data / 'output').read_text()[-2000:]}")

    def __exit__(self, *_: object) -> None:
        if hasattr(self, "process"):
            self.process.kill()
            self.process.communicate()
        shutil.rmtree(self.data, ignore_errors=True)


class Kafka(Broker):
    """Apache Kafka from Maven, with the heap and the collector of its own start script."""

    name = "Apache Kafka 4.3.1"

    def command(self) -> list[str]:
        options = ["-Xmx1G", "-Xms1G", "-XX:+UseG1GC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"]
        file = clusters.server_properties(self.data, self.port, SETTINGS)
        return ["java", *options, "-cp", clusters.jars(), str(clusters.HERE / "Observed.java"), str(file)]

    def ask(self, question: str) -> float:
        """The answer to a question that Observed.java describes."""
        assert self.process.stdin and self.process.stdout
        print(question, file=self.process.stdin, flush=True)
        answer = float(self.process.stdout.readline() or "nan")
        return sys.exit(f"{self.name} has no answer to `{question}`") if math.isnan(answer) else answer

    def times(self, request: str, part: str) -> tuple[float, float]:
        name = f"kafka.network:type=RequestMetrics,name={part}TimeMs,request={request}"
        count = self.ask(f"Count {name}")
        return count, count * self.ask(f"Mean {name}")

    def idle(self) -> tuple[float, float]:
        network = "io-wait-time-ns-total kafka.server:type=socket-server-metrics,listener=PLAINTEXT,networkProcessor=*"
        handler = "Count kafka.server:type=KafkaRequestHandlerPool,name=BrokerRequestHandlerAvgIdlePercent"
        return self.ask(network) / 1e9, self.ask(handler) / 1e9


class Trial(Broker):
    """`trial serve`. TRIAL names an optimised program that is built already."""

    name = "trial serve"

    def command(self) -> list[str]:
        program = os.environ.get("TRIAL")
        if not program:
            subprocess.run(["cargo", "build", "--release", "--quiet", "-p", "trial"], cwd=clusters.ROOT, check=True)
            program = str(pathlib.Path(os.environ.get("CARGO_TARGET_DIR", clusters.ROOT / "target")) / "release/trial")
        self.metrics = f"{clusters.HOST}:{clusters.free_port(self.port)}"
        settings = ["topology.broker_config[{}]={}".format(*it.split("=")) for it in SETTINGS]
        settings += ["topology.brokers=1", "topology.controllers=1"]
        options = {
            "--listen": f"{clusters.HOST}:{self.port}",
            "--metrics": self.metrics,
            "--data": str(self.data / "d"),
        }
        pairs = [*options.items(), *(("--set", it) for it in settings)]
        return [program, "serve", *(word for pair in pairs for word in pair)]

    def read(self, *names: str) -> list[float]:
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://{self.metrics}/metrics", timeout=60) as response:
            samples = dict(line.rsplit(" ", 1) for line in response.read().decode().splitlines())
        return [float(samples.get(name) or sys.exit(f"{self.name} has no metric {name}")) for name in names]

    def times(self, request: str, part: str) -> tuple[float, float]:
        name, labels = f"kafka_network_requestmetrics_{part.lower()}timems", f'{{node="broker-1",request="{request}"}}'
        count, millis = self.read(f"{name}_count{labels}", f"{name}_sum{labels}")
        return count, millis

    def idle(self) -> tuple[float, float]:
        network, handler = self.read(
            'kafka_server_socket_server_metrics_io_wait_time_ns_total{node="broker-1"}',
            'kafka_server_kafkarequesthandlerpool_requesthandleravgidlepercent_count{node="broker-1"}',
        )
        return network / 1e9, handler / 1e9
