import java.util.*;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;

/** What the application does in each scenario of this folder. The argument names the method. */
public class Cases extends Clients {
    static final String COOPERATIVE = "partition.assignment.strategy=" + CooperativeStickyAssignor.class.getName();
    static final String QUICK = "heartbeat.interval.ms=300";
    static final String STATIC = "group.instance.id=till";

    public static void main(String[] words) throws Exception {
        Cases.class.getDeclaredMethod(words[0]).invoke(null);
        System.exit(0);
    }

    static void forgottenProposals() throws Exception {
        var producer = producer("request.timeout.ms=1000");
        var acknowledged = new ConcurrentLinkedQueue<String>();
        for (int nth = 0; nth < 55; nth++) {
            String value = "r" + nth;
            producer.send(record(value), (where, error) -> {
                if (error == null) acknowledged.add(value);
            });
            Thread.sleep(200);
        }
        producer.flush();
        int all = acknowledged.size();
        acknowledged.removeAll(poll(3, reader()));
        check(all > 0 && acknowledged.isEmpty(), "the log lacks " + acknowledged.size() + " of " + all + " acknowledged records");
    }

    static void uncommittedDecisions() throws Exception {
        var producer = inTransaction("max.block.ms=3000");
        producer.send(record("a")).get();
        producer.send(new ProducerRecord<>(TOPIC, 1, "b", "b")).get();
        fault("the coordinator changes twice", 700);
        try {
            producer.commitTransaction();
        } catch (org.apache.kafka.common.errors.TimeoutException unknown) {
            producer.close(java.time.Duration.ZERO);
        }
        Thread.sleep(5000);
        inTransaction();
        var reader = reader("isolation.level=read_committed", "auto.offset.reset=earliest");
        reader.assign(List.of(PARTITION, new TopicPartition(TOPIC, 1)));
        var read = poll(2, reader);
        check(read.size() != 1, "of the transaction [a, b] read_committed returns " + read);
    }

    static void hiddenAborts() throws Exception {
        var producer = inTransaction();
        var other = producer("transactional.id=till");
        other.initTransactions();
        for (var it : List.of(producer, other)) it.partitionsFor(TOPIC);
        fault("the follower is away", 1000);
        for (String value : List.of("a", "b")) {
            producer.send(record(value)).get();
            producer.abortTransaction();
            producer.beginTransaction();
        }
        // The consumer's first fetch ends among these records, before the other producer's transaction.
        for (int nth = 0; nth < 4; nth++) producer.send(new ProducerRecord<>(TOPIC, 0, "k".repeat(5000), "c")).get();
        producer.commitTransaction();
        other.beginTransaction();
        other.send(record("d")).get();
        other.commitTransaction();
        fault("the leader changes when the follower is back", 9000);
        var read = poll(2, reader("isolation.level=read_committed", "max.partition.fetch.bytes=8000"));
        check(read.equals(List.of("c", "c", "c", "c", "d")), "a and b are aborted, and read_committed returns " + read);
    }

    static void forgottenBatches() throws Exception {
        var producer = producer();
        producer.send(record("a")).get();
        fault("responses are lost, and the broker restarts", 10);
        for (String value : List.of("b", "c", "d")) {
            producer.send(record(value));
            Thread.sleep(100);
        }
        producer.flush();
        var log = poll(1, reader());
        check(log.equals(List.of("a", "b", "c", "d")), "the log has " + log);
    }

    static void forgottenProducers() throws Exception {
        var producer = producer();
        producer.send(record("a")).get();
        fault("the follower is away, and responses are lost", 1000);
        producer.send(record("b"));
        var consumer = reader();
        var read = poll(3, consumer);
        admin().deleteRecords(Map.of(PARTITION, RecordsToDelete.beforeOffset(2))).all().get();
        Thread.sleep(2000);
        fault("the leader dies", 10);
        producer.flush();
        read.addAll(poll(3, consumer));
        check(read.equals(List.of("a", "b")), "the consumer reads " + read);
    }

    static void removedReplicas() throws Exception {
        producer().send(record("a")).get();
        reassign(1);
        fault("the broker crashes", 8000);
        var state = admin().describeTopics(List.of(TOPIC)).allTopicNames().get().get(TOPIC).partitions().get(0);
        boolean isLed = state.leader() != null && state.leader().id() == 1;
        var elr = state.elr().stream().map(it -> it.id()).toList();
        check(isLed, (isLed ? "broker 1" : "no broker") + " leads, and the ELR is " + elr);
    }

    static void halfRebalances() throws Exception {
        class Crash extends Error {}
        var first = member(COOPERATIVE, QUICK, STATIC);
        first.subscribe(List.of(TOPIC), new ConsumerRebalanceListener() {
            public void onPartitionsAssigned(Collection<TopicPartition> partitions) {}

            public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
                throw new Crash();
            }
        });
        poll(3, first);
        var second = member(COOPERATIVE, QUICK);
        try {
            poll(5, first, second);
        } catch (Crash crash) {
            first = member(COOPERATIVE, QUICK, STATIC);
        }
        poll(8, first, second);
        int owned = first.assignment().size() + second.assignment().size();
        check(owned == 2, "the members own " + owned + " of 2 partitions");
    }

    static void forgottenRebalances() throws Exception {
        var modern = member("group.protocol=consumer");
        poll(2, modern);
        var classic = member();
        while (classic.assignment().isEmpty()) poll(1, modern, classic);
        modern.close();
        fault("the coordinator crashes", 10);
        poll(10, classic);
        check(classic.assignment().size() == 2, "the only member owns " + classic.assignment().size() + " of 2 partitions");
    }

    static void staticLeaders() throws Exception {
        try (var first = member(STATIC)) {
            poll(3, first);
        }
        admin().createPartitions(Map.of(TOPIC, NewPartitions.increaseTo(2))).all().get();
        Thread.sleep(1000);
        var next = member(STATIC, "metadata.max.age.ms=1000");
        poll(8, next);
        check(next.assignment().size() == 2, "the member owns " + next.assignment().size() + " of 2 partitions");
    }

    static void formerEpochs() throws Exception {
        fault("the broker is fenced, which raises the leader epoch", 5000);
        producer().send(record("old")).get();
        // The member commits when it closes.
        try (var first = member()) {
            poll(3, first);
            admin().deleteTopics(List.of(TOPIC)).all().get();
            admin().createTopics(List.of(new NewTopic(TOPIC, 1, (short) 1))).all().get();
            Thread.sleep(1000);
        }
        var producer = producer();
        for (String value : List.of("a", "b", "c")) producer.send(record(value)).get();
        var next = member();
        var read = poll(10, next);
        check(read.contains("c"), "the owner of " + next.assignment() + " reads " + read);
    }

    static void firstRebalance() throws Exception {
        var classic = member();
        poll(2, classic);
        succeeds("the poll", () -> poll(3, member("group.protocol=consumer")));
    }

    static void forgottenOwners() throws Exception {
        var first = member(COOPERATIVE, QUICK);
        poll(3, first);
        fault("SyncGroup is slow", 10);
        var second = member(COOPERATIVE, QUICK);
        poll(2, first, second);
        poll(1, first, member(COOPERATIVE, QUICK));
        var modern = member("group.protocol=consumer");
        poll(2, first, modern);
        long shared = modern.assignment().stream().filter(first.assignment()::contains).count();
        check(shared == 0, "partitions with two owners: " + shared);
    }

    static void replacedCoordinators() throws Exception {
        var first = reader("group.id=billing", "enable.auto.commit=false");
        first.commitSync(Map.of(PARTITION, new OffsetAndMetadata(1)));
        fault("the coordinator loses the controller", 3000);
        var second = reader("group.id=billing", "enable.auto.commit=false", "bootstrap.servers=broker-2:9092");
        second.commitSync(Map.of(PARTITION, new OffsetAndMetadata(2)));
        long told = first.committed(Set.of(PARTITION)).get(PARTITION).offset();
        check(told == 2, "offset 2 is committed, and the consumer is told " + told);
    }

    static void unwrittenStarts() throws Exception {
        var producer = producer();
        var member = shareMember();
        repeat(4, () -> member.poll(POLL));
        producer.send(record("a")).get();
        var records = member.poll(POLL.multipliedBy(20));
        var read = new ArrayList<>(List.of(records.iterator().next().value()));
        producer.send(record("b")).get();
        fault("the broker restarts", 5000);
        records.forEach(member::acknowledge);
        Step work = () -> member.poll(POLL).forEach(it -> {
            read.add(it.value());
            member.acknowledge(it);
        });
        repeat(4, work);
        producer.send(record("c")).get();
        repeat(2, work);
        check(read.contains("b"), "of [a, b, c] the group gets " + read);
    }

    static void lostMarkers() throws Exception {
        var producer = inTransaction();
        producer.send(record("aborted")).get();
        fault("the follower is away", 3000);
        producer.abortTransaction();
        // New segments keep the cleaner at work.
        var other = producer();
        repeat(10, () -> {
            other.send(record("other"));
            Thread.sleep(600);
        });
        producer.beginTransaction();
        producer.send(record("committed"));
        producer.commitTransaction();
        reassign(2);
        boolean isRead = poll(2, reader("isolation.level=read_committed")).contains("aborted");
        check(!isRead, "read_committed " + (isRead ? "returns" : "hides") + " the aborted record");
    }

    static void unwrittenStates() throws Exception {
        var producer = inTransaction();
        producer.send(record("a")).get();
        lowerTransactionVersion(0);
        succeeds("the commit", producer::commitTransaction);
    }

    static void loweredVersion() throws Exception {
        var producer = inTransaction("linger.ms=10000", "metadata.max.age.ms=500");
        producer.send(record("a"));
        lowerTransactionVersion(1);
        fault("the producer connects again", 2000);
        succeeds("the commit", producer::commitTransaction);
    }

    static void replacedTransactionCoordinators() throws Exception {
        var producer = inTransaction("request.timeout.ms=500", "socket.connection.setup.timeout.ms=500");
        fault("the coordinator is isolated", 2000);
        producer.send(record("a"));
        producer.commitTransaction();
        producer.beginTransaction();
        producer.send(record("b")).get();
        fault("the producer reaches only the former coordinator", 10);
        succeeds("the commit", producer::commitTransaction);
    }

    static void lateMarkers() throws Exception {
        try (var first = inTransaction()) {
            first.send(record("a")).get();
            first.commitTransaction();
            first.beginTransaction();
            first.send(record("b")).get();
            fault("the marker is slow", 300);
            first.commitTransaction();
        }
        Thread.sleep(3400);
        var next = inTransaction();
        fault("the verification is slow", 10);
        succeeds("the next record", () -> next.send(record("c")).get());
        next.close();
    }

    static void lateBatches() throws Exception {
        lowerTransactionVersion(1);
        var producer = inTransaction("request.timeout.ms=600");
        producer.send(record("a")).get();
        fault("the batch is slow", 300);
        producer.send(record("b"));
        producer.commitTransaction();
        Thread.sleep(2500);
        producer.beginTransaction();
        succeeds("the next record", () -> producer.send(record("c")).get());
        producer.close();
    }

    static void forgottenVerifications() throws Exception {
        var producer = inTransaction();
        fault("the verification is slow", 10);
        var sent = producer.send(record("a"));
        Thread.sleep(500);
        reassign(2);
        reassign(1);
        succeeds("the record", sent::get);
        producer.close();
    }
}
