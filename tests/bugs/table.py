"""The bugs of the benchmark. README.md says how they are chosen."""

import re
from dataclasses import dataclass, replace
from typing import Literal

from evidence import (
    Evidence,
    Run,
    aborts_without_request,
    blocked_in,
    either,
    happened,
    kept_partition_is_not_fetched,
    member_never_beats,
    member_never_fetches,
    member_only_fetches,
    never,
    noticed,
    printed,
    responded,
    reuses_acknowledged_sequence,
    sends_behind_rejected_batch,
    session_never_changes,
    stuck_in,
    validates_after_abort,
)
from install import Program

BugSet = Literal["tuning", "second", "held-out"]


@dataclass(frozen=True)
class Bug:
    name: str
    set: BugSet
    link: str
    about: str
    bad: str
    fixed: str
    program: Program
    failure: str
    """A pattern for a violation, as `check: headline`."""
    evidence: list[Evidence]

    def shown_by(self, run: Run) -> str | None:
        """The violation, if the run has this bug's signature."""
        violation = next((it for it in run.violations if re.search(self.failure, it)), None)
        return violation if violation and all(test(run) for test in self.evidence) else None


AIOKAFKA_READER = Program("aiokafka_reader.py", "aiokafka", "reader")
AIOKAFKA_RELAY = Program("aiokafka_relay.py", "aiokafka", "relay")
CONFLUENT_BATCH_READER = Program("confluent_batch_reader.py", "confluent-kafka", "reader")
CONFLUENT_READER = Program("confluent_reader.py", "confluent-kafka", "reader")
CONFLUENT_WRITER = Program("confluent_writer.py", "confluent-kafka", "writer once")
FRANZ_RELAY = Program("franz_relay.go", "github.com/twmb/franz-go", "relay once")
FRANZ_WRITER = Program("franz_writer.go", "github.com/twmb/franz-go", "writer once")
JAVA_READER = Program("JavaReader.java", "org.apache.kafka:kafka-clients", "reader")
KAFKA_PYTHON_COMMITTER = Program("kafka_python_committer.py", "kafka-python", "reader")
KAFKA_PYTHON_READER = Program("kafka_python_reader.py", "kafka-python", "reader")
KAFKAJS_READER = Program("kafkajs_reader.js", "kafkajs", "reader")
KAFKAJS_WRITER = Program("kafkajs_writer.js", "kafkajs", "writer once")
QUIX_MERGER = Program("quix_merger.py", "quixstreams", "reader")
QUIX_READER = Program("quix_reader.py", "quixstreams", "reader")
SARAMA_ORDERED_WRITER = Program("sarama_ordered_writer.go", "github.com/IBM/sarama", "writer ordered")
SARAMA_READER = Program("sarama_reader.go", "github.com/IBM/sarama", "reader")
SARAMA_WRITER = Program("sarama_writer.go", "github.com/Shopify/sarama", "writer")
STREAMS_RELAY = Program("StreamsRelay.java", "org.apache.kafka:kafka-streams", "relay once")
COOPERATIVE = "partition.assignment.strategy=cooperative-sticky enable.auto.commit=false"

CRASHES = "programs_do_not_fail"
HANGS = "a writer does not end"
STALLS = "orders are left over|no_stalls"
STARTS_OVER = "partition starts over|no_rewinds"

BUGS = [
    Bug(
        name="sarama-2129",
        set="tuning",
        link="https://github.com/IBM/sarama/issues/2129",
        about="The producer deadlocks when a connection fails with several requests in flight.",
        bad="1.31.1",
        fixed="1.33.0",
        program=SARAMA_WRITER,
        failure=HANGS,
        evidence=[printed(r"\(\*Broker\)\.Close\+.*\n.*\(\*brokerProducer\)\.handleError")],
    ),
    Bug(
        name="sarama-2322",
        set="tuning",
        link="https://github.com/IBM/sarama/pull/2387",
        about="The producer panics if a retry arrives after the search for a leader has failed.",
        bad="1.37.2",
        fixed="1.38.0",
        program=SARAMA_WRITER,
        failure=CRASHES,
        evidence=[printed("nil pointer dereference"), printed(r"\.newHighWatermark\(")],
    ),
    Bug(
        name="sarama-2378",
        set="tuning",
        link="https://github.com/IBM/sarama/pull/2378",
        about="An idempotent batch runs out of retries. Only one of its records gets a result, so Close hangs.",
        bad="1.37.2",
        fixed="1.38.0",
        program=replace(SARAMA_WRITER, arguments="-idempotent"),
        failure=HANGS,
        evidence=[printed("Retrying batch", times=4), printed(r"\(\*asyncProducer\)\.shutdown\+")],
    ),
    Bug(
        name="franz-go-831",
        set="tuning",
        link="https://github.com/twmb/franz-go/issues/831",
        about="Produce deadlocks if its context ends just as the full buffer gets room.",
        bad="1.17.1",
        fixed="1.18.0",
        program=FRANZ_WRITER,
        failure=HANGS,
        evidence=[printed(r"Mutex\)\.Lock\+.*\n.*\(\*Client\)\.produce\.func\d.*\n.*\(\*Client\)\.produce\+")],
    ),
    Bug(
        name="franz-go-1217",
        set="tuning",
        link="https://github.com/twmb/franz-go/issues/1217",
        about="A batch that may be stored is cancelled. The next one reuses its sequence, and is dropped.",
        bad="1.20.6",
        fixed="1.20.7",
        program=FRANZ_WRITER,
        failure="payments are lost|no_loss|no_sequence_reuse",
        evidence=[
            noticed("no_sequence_reuse", "got (REQUEST_TIMED_OUT|NOT_ENOUGH_REPLICAS_AFTER_APPEND)"),
            printed("not sent: context deadline"),
        ],
    ),
    Bug(
        name="java-18641",
        set="tuning",
        link="https://issues.apache.org/jira/browse/KAFKA-18641",
        about="The background thread commits records that the application is still handling. A crash loses them.",
        bad="3.9.0",
        fixed="4.0.0",
        program=replace(JAVA_READER, arguments="group.protocol=consumer"),
        failure="orders are skipped",
        evidence=[happened("node.crash", "^(?!broker|controller)"), never(printed("starting again"))],
    ),
    Bug(
        name="streams-17635",
        set="tuning",
        link="https://issues.apache.org/jira/browse/KAFKA-17635",
        about="Streams purges records of a repartition topic before their transaction is committed.",
        bad="3.7.1",
        fixed="3.7.2",
        program=STREAMS_RELAY,
        failure="orders are (skipped|left over)|no_loss|no_skipped_offsets",
        evidence=[printed(r"out of range for partition \S+-repartition")],
    ),
    Bug(
        name="aiokafka-983",
        set="tuning",
        link="https://github.com/aio-libs/aiokafka/pull/1007",
        about="A rebalance cancels a fetch during its backoff. That ends the fetcher for good.",
        bad="0.10.0",
        fixed="0.11.0",
        program=AIOKAFKA_READER,
        failure=STALLS,
        evidence=[printed("Failed fetch"), member_never_fetches],
    ),
    Bug(
        name="aiokafka-1134",
        set="tuning",
        link="https://github.com/aio-libs/aiokafka/issues/1134",
        about="A transactional producer keeps trying its dead coordinator, although another broker has taken over.",
        bad="0.12.0",
        fixed="0.14.0",
        program=AIOKAFKA_RELAY,
        failure="no_stale_brokers.*coordinator|^lag",
        evidence=[printed("Could not send .*NodeNotReadyError", times=100)],
    ),
    Bug(
        name="aiokafka-1151",
        set="tuning",
        link="https://github.com/aio-libs/aiokafka/issues/1151",
        about="An assertion ends the transactional producer when the coordinator of its group has changed.",
        bad="0.13.0",
        fixed="0.14.0",
        program=AIOKAFKA_RELAY,
        failure=CRASHES,
        evidence=[printed("assert broker is not None")],
    ),
    Bug(
        name="kafka-python-2629",
        set="tuning",
        link="https://github.com/dpkp/kafka-python/pull/2629",
        about="If OffsetFetch outlasts the poll, the consumer resets its position in spite of a committed offset.",
        bad="2.2.8",
        fixed="2.2.9",
        program=KAFKA_PYTHON_READER,
        failure=STARTS_OVER,
        evidence=[printed("Resetting offset for partition"), never(printed("out of range"))],
    ),
    Bug(
        name="kafka-python-2645",
        set="tuning",
        link="https://github.com/dpkp/kafka-python/issues/2645",
        about="The heartbeat thread adds a fetch response to a queue while poll iterates over it.",
        bad="2.2.11",
        fixed="2.2.12",
        program=KAFKA_PYTHON_READER,
        failure=CRASHES,
        evidence=[printed("deque mutated during iteration"), printed("in _fetchable_partitions")],
    ),
    Bug(
        name="kafka-python-3106",
        set="tuning",
        link="https://github.com/dpkp/kafka-python/issues/3106",
        about="A position among the records of a former leader is validated again and again, and never fetched.",
        bad="3.0.5",
        fixed="3.0.6",
        program=KAFKA_PYTHON_READER,
        failure=STALLS,
        evidence=[responded("OFFSET_FOR_LEADER_EPOCH (?!.*error=)", times=50)],
    ),
    Bug(
        name="librdkafka-4059",
        set="tuning",
        link="https://github.com/confluentinc/librdkafka/issues/4059",
        about="A commit during a cooperative rebalance makes the member give up all its partitions.",
        bad="2.8.0",
        fixed="2.10.1",
        program=replace(CONFLUENT_READER, arguments=COOPERATIVE),
        failure="no_duplicate_processing|no_rewinds|^lag",
        evidence=[printed(r"not committed: .*ILLEGAL_GENERATION.*\n(.*\n){0,3}partitions lost")],
    ),
    Bug(
        name="librdkafka-4427",
        set="tuning",
        link="https://github.com/confluentinc/librdkafka/pull/4447",
        about="If a new leader's name does not resolve during offset validation, the consumer resets its position.",
        bad="2.2.0",
        fixed="2.3.0",
        program=CONFLUENT_READER,
        failure=STARTS_OVER,
        evidence=[printed("offset reset .*Unable to validate offset and epoch")],
    ),
    Bug(
        name="librdkafka-4433",
        set="tuning",
        link="https://github.com/confluentinc/librdkafka/pull/4433",
        about="After a second election, offset validation repeats the old leader epoch forever.",
        bad="2.2.0",
        fixed="2.3.0",
        program=CONFLUENT_READER,
        failure=STALLS,
        evidence=[responded("OFFSET_FOR_LEADER_EPOCH .*FENCED_LEADER_EPOCH", times=50)],
    ),
    Bug(
        name="librdkafka-4438",
        set="tuning",
        link="https://github.com/confluentinc/librdkafka/pull/4438",
        about="The idempotent producer takes a batch with an unknown outcome for stored. A fatal error follows.",
        bad="2.2.0",
        fixed="2.3.0",
        program=CONFLUENT_WRITER,
        failure=CRASHES,
        evidence=[printed("sequence desynchronization|rewound sequence number")],
    ),
    Bug(
        name="kafkajs-1299",
        set="tuning",
        link="https://github.com/tulios/kafkajs/issues/1299",
        about="A connection error is wrapped as not retriable, so the consumer does not restart.",
        bad="1.16.0",
        fixed="2.2.4",
        program=KAFKAJS_READER,
        failure=CRASHES,
        evidence=[
            printed("the consumer has stopped: .*(Connection (error|timeout)|Failed to connect|Closed connection)")
        ],
    ),
    Bug(
        name="kafkajs-1402",
        set="tuning",
        link="https://github.com/tulios/kafkajs/pull/1402",
        about="With no broker left, the consumer spins without returning to the event loop.",
        bad="2.0.2",
        fixed="2.2.4",
        program=KAFKAJS_READER,
        failure="has computed for",
        evidence=[stuck_in("kafkajs/src/")],
    ),
    Bug(
        name="kafkajs-1466",
        set="tuning",
        link="https://github.com/tulios/kafkajs/issues/1466",
        about="ILLEGAL_GENERATION stops the consumer, which should join again.",
        bad="2.2.3",
        fixed="2.2.4",
        program=KAFKAJS_READER,
        failure=CRASHES,
        evidence=[printed("the consumer has stopped: Specified group generation id is not valid")],
    ),
    Bug(
        name="franz-go-0fec98de",
        set="second",
        link="https://github.com/twmb/franz-go/commit/0fec98de",
        about="A pending offset validation undoes the rewind after an aborted transaction.",
        bad="1.21.3",
        fixed="1.21.4",
        program=FRANZ_RELAY,
        failure="orders are (skipped|left over)|no_loss|no_skipped_offsets",
        evidence=[printed("aborted:"), validates_after_abort],
    ),
    Bug(
        name="franz-go-de5af46a",
        set="second",
        link="https://github.com/twmb/franz-go/commit/de5af46a",
        about="A producer that takes over an open transaction treats CONCURRENT_TRANSACTIONS as fatal.",
        bad="1.21.3",
        fixed="1.21.4",
        program=FRANZ_RELAY,
        failure=CRASHES,
        evidence=[printed("cannot begin: .*unrecoverable error.*CONCURRENT_TRANSACTIONS")],
    ),
    Bug(
        name="kafka-python-2695",
        set="second",
        link="https://github.com/dpkp/kafka-python/pull/2695",
        about="A member that has lost its coordinator's connection spins, and sends no heartbeat until it commits.",
        bad="2.2.16",
        fixed="2.2.17",
        program=KAFKA_PYTHON_COMMITTER,
        failure=f"{STALLS}|has computed for|no_duplicate_processing",
        evidence=[
            printed("node_id=coordinator-.*Closing connection. KafkaConnectionError"),
            either(
                member_only_fetches,
                printed(r"(?s)root:assigned: \[\](?!.*root:assigned).*node_id=coordinator-[^\n]*KafkaConnectionError"),
            ),
        ],
    ),
    Bug(
        name="kafka-python-3132",
        set="second",
        link="https://github.com/dpkp/kafka-python/pull/3132",
        about="With a rebalance listener, a partition that the member keeps is never fetched again.",
        bad="3.0.8",
        fixed="3.0.9",
        program=KAFKA_PYTHON_COMMITTER,
        failure=STALLS,
        evidence=[
            printed(r"root:revoked: .*\b(\d+)\b.*\n(?:(?!.*root:).*\n)*.*root:assigned: .*\b\1\b"),
            kept_partition_is_not_fetched,
        ],
    ),
    Bug(
        name="kafkajs-1361",
        set="second",
        link="https://github.com/tulios/kafkajs/issues/1361",
        about="A member without partitions sends no heartbeats. It is removed, and never joins again.",
        bad="2.0.0",
        fixed="2.0.1",
        program=KAFKAJS_READER,
        failure=STALLS,
        evidence=[printed(r'(?s)"memberAssignment":\{\}(?!.*"memberAssignment")')],
    ),
    Bug(
        name="kafkajs-1532",
        set="second",
        link="https://github.com/tulios/kafkajs/pull/1532",
        about="A request stays in the queue if the throttle time ends while it is being queued.",
        bad="2.2.3",
        fixed="2.2.4",
        program=KAFKAJS_READER,
        failure=STALLS,
        evidence=[happened("quota.throttle"), never(printed("the consumer has stopped"))],
    ),
    Bug(
        name="librdkafka-5347",
        set="second",
        link="https://github.com/confluentinc/librdkafka/issues/5347",
        about="A consumer that closes without a coordinator dereferences a null pointer.",
        bad="2.14.0",
        fixed="2.14.2",
        program=CONFLUENT_READER,
        failure=CRASHES,
        evidence=[printed("closing the consumer"), happened("program.end", "by signal 11")],
    ),
    Bug(
        name="librdkafka-5488",
        set="second",
        link="https://github.com/confluentinc/librdkafka/pull/5488",
        about="A member that has exceeded max.poll.interval.ms joins again with an invalid heartbeat, which is fatal.",
        bad="2.14.2",
        fixed="2.15.0",
        program=replace(CONFLUENT_READER, arguments="group.protocol=consumer"),
        failure=CRASHES,
        evidence=[printed("(?s)maximum poll interval.*ConsumerGroupHeartbeat fatal error: Broker: Invalid request")],
    ),
    Bug(
        name="quix-1125",
        set="second",
        link="https://github.com/quixio/quix-streams/pull/1125",
        about="A partition that is revoked during the recovery of a store stays paused when it is assigned again.",
        bad="3.24.0",
        fixed="3.25.0",
        program=QUIX_READER,
        failure=STALLS,
        evidence=[printed(r"(?s)Stopping recovery for(?!.*Beginning recovery check).*Rebalancing: assigning")],
    ),
    Bug(
        name="sarama-3524",
        set="second",
        link="https://github.com/IBM/sarama/pull/3524",
        about="The consumer panics if a partition is closed while its fetch response is handed over.",
        bad="1.48.0",
        fixed="1.48.1",
        program=SARAMA_READER,
        failure=CRASHES,
        evidence=[printed(r"panic: send on closed channel\n(.*\n){1,3}.*\.subscriptionConsumer\(")],
    ),
    Bug(
        name="franz-go-1348-abort",
        set="held-out",
        link="https://github.com/twmb/franz-go/pull/1348",
        about="If all its records fail, a transaction is not aborted. The next one commits those that were stored.",
        bad="1.21.3",
        fixed="1.21.4",
        program=replace(FRANZ_RELAY, arguments="-timeout 5s"),
        failure="stored twice|orders are (skipped|left over)|no_loss|no_sequence_reuse",
        evidence=[aborts_without_request],
    ),
    Bug(
        name="franz-go-1348-init",
        set="held-out",
        link="https://github.com/twmb/franz-go/pull/1348",
        about="A retriable error of the coordinator is fatal if it outlasts the retries of InitProducerId.",
        bad="1.21.3",
        fixed="1.21.4",
        program=FRANZ_RELAY,
        failure=CRASHES,
        evidence=[printed("cannot begin: .*unrecoverable error.*COORDINATOR")],
    ),
    Bug(
        name="kafka-python-2575",
        set="held-out",
        link="https://github.com/dpkp/kafka-python/issues/2575",
        about="A fetch that is built but not sent changes the fetch session. The broker never learns of the change.",
        bad="2.1.3",
        fixed="2.1.4",
        program=KAFKA_PYTHON_READER,
        failure=STALLS,
        evidence=[session_never_changes],
    ),
    Bug(
        name="kafka-python-2617",
        set="held-out",
        link="https://github.com/dpkp/kafka-python/pull/2617",
        about="If a join ends between two polls, the member sends no heartbeats, and misses the next rebalance.",
        bad="2.2.5",
        fixed="2.2.6",
        program=KAFKA_PYTHON_READER,
        failure=STALLS,
        evidence=[member_never_beats],
    ),
    Bug(
        name="kafkajs-1050",
        set="held-out",
        link="https://github.com/tulios/kafkajs/pull/1050",
        about="Concurrent sends of an idempotent producer get the same sequence. The later batch is dropped.",
        bad="1.16.0",
        fixed="2.0.0",
        program=KAFKAJS_WRITER,
        failure="payments are lost|no_loss|no_sequence_reuse",
        evidence=[reuses_acknowledged_sequence],
    ),
    Bug(
        name="librdkafka-4844",
        set="held-out",
        link="https://github.com/confluentinc/librdkafka/pull/5213",
        about="In a batch, the end of a partition advances the position. The next owner skips a record.",
        bad="2.13.0",
        fixed="2.13.2",
        program=CONFLUENT_BATCH_READER,
        failure=f"orders are (skipped|left over)|no_loss|no_skipped_offsets|{STARTS_OVER}",
        evidence=[noticed("no_unfetched_commits", ""), responded("OFFSET_FETCH .* offset=")],
    ),
    Bug(
        name="quix-1067",
        set="held-out",
        link="https://github.com/quixio/quix-streams/issues/1067",
        about="After a rebalance during the recovery of a store, the recovery waits for a position forever.",
        bad="3.23.1",
        fixed="3.23.2",
        program=QUIX_READER,
        failure=STALLS,
        evidence=[
            printed(r"Rebalancing: assigning.*\n(?:(?!.*Beginning recovery).*\n)*?.*Recovery progress .*: -1002 /")
        ],
    ),
    Bug(
        name="quix-1117",
        set="held-out",
        link="https://github.com/quixio/quix-streams/pull/1117",
        about="After a restart, the merge of two topics waits for the quiet one, which it has already read to the end.",
        bad="3.23.7",
        fixed="3.24.0",
        program=QUIX_MERGER,
        failure=STALLS,
        evidence=[responded(r"OFFSET_FETCH .*refunds-\d+ offset=[1-9]")],
    ),
    Bug(
        name="sarama-2619",
        set="held-out",
        link="https://github.com/IBM/sarama/pull/3422",
        about="A later batch overtakes a retried one, although only one request may be in flight.",
        bad="1.47.0",
        fixed="1.48.0",
        program=SARAMA_ORDERED_WRITER,
        failure="payments are out of order",
        evidence=[printed(r"state change to \[retrying"), sends_behind_rejected_batch],
    ),
    Bug(
        name="sarama-3191",
        set="held-out",
        link="https://github.com/IBM/sarama/issues/3191",
        about="Concurrent commits deadlock when one of them fails while another looks for the coordinator.",
        bad="1.47.0",
        fixed="1.48.0",
        program=replace(SARAMA_READER, arguments="-commit"),
        failure=STALLS,
        evidence=[blocked_in(r"offsetManager\)\.constructRequest"), blocked_in(r"offsetManager\)\.releaseCoordinator")],
    ),
]
