import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;

/** Kafka's own consumer reads from the follower in its rack (KIP-392). Each broker has a rack of its own. */
class Racks {
    static final String TOPIC = Client.NAME + "-racks";
    static final int LEADER = 1, FOLLOWER = 3, RECORDS = 100, SIZE = 10_000;

    /** Old and new records come from the follower. When it is killed, the consumer goes on without a gap. */
    static void readsFromAFollower() throws Exception {
        Client.admin.createTopics(List.of(new NewTopic(TOPIC, Map.of(0, List.of(LEADER, 2, FOLLOWER))))).all().get();
        untilAllAreInSync();
        try (var consumer = Client.consumer("client.rack", "rack-of-broker-" + FOLLOWER)) {
            consumer.assign(List.of(new TopicPartition(TOPIC, 0)));
            writeAndRead(consumer, 0);
            writeAndRead(consumer, RECORDS);
            var sources = consumer.metrics().values().stream()
                .filter(it -> it.metricName().group().equals("consumer-node-metrics"))
                .filter(it -> it.metricName().name().equals("incoming-byte-total"))
                .filter(it -> (double) it.metricValue() > RECORDS * SIZE / 2)
                .map(it -> it.metricName().tags().get("node-id"));
            Client.expect(sources.toList(), List.of("node-" + FOLLOWER));
            Process killing = new ProcessBuilder(Client.HERE + "/node", "kill", "broker-" + FOLLOWER).start();
            Thread.sleep(300);
            writeAndRead(consumer, 2 * RECORDS);
            killing.waitFor();
        }
        untilAllAreInSync();
    }

    static void writeAndRead(KafkaConsumer<byte[], byte[]> consumer, long first) throws Exception {
        Client.sent(TOPIC, 0, Client.many(".".repeat(SIZE), RECORDS), "enable.idempotence", true);
        var offsets = Client.take(consumer, RECORDS).stream().map(ConsumerRecord::offset);
        Client.expect(offsets.toList(), LongStream.range(first, first + RECORDS).boxed().toList());
    }

    static void untilAllAreInSync() throws Exception {
        for (int tries = 0; tries < 300; tries++) {
            var found = Client.admin.describeTopics(List.of(TOPIC)).allTopicNames().toCompletionStage()
                .handle((topics, unknown) -> topics == null ? 0 : topics.get(TOPIC).partitions().get(0).isr().size());
            if (found.toCompletableFuture().get() == 3) return;
            Thread.sleep(200);
        }
        throw new AssertionError("a replica is not in sync");
    }
}
