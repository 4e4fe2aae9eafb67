import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

/**
 * Writes numbered records with acks=all all the time, and prints `ready`. For each line of input it creates a topic and
 * deletes the one before, which needs ZooKeeper, waits for new acknowledgements, and prints `done`. At the end of the input
 * it reads everything, and prints `ACKNOWLEDGED FAILED MISSING`.
 */
public class Load {
    static volatile boolean writes = true;

    public static void main(String[] args) throws Exception {
        Map<String, Object> config = new HashMap<>(Map.of("bootstrap.servers", args[0]));
        Set<Integer> acknowledged = ConcurrentHashMap.newKeySet(), failed = ConcurrentHashMap.newKeySet();
        try (Admin admin = Admin.create(config)) {
            admin.createTopics(List.of(new NewTopic("orders", 3, (short) 3))).all().get();
            Thread writer = new Thread(() -> write(args[0], acknowledged, failed));
            writer.start();
            System.out.println("ready");
            Scanner input = new Scanner(System.in);
            for (int round = 0; input.hasNextLine() && input.nextLine() != null; round++) {
                int before = acknowledged.size();
                admin.createTopics(List.of(new NewTopic("round-" + round, 2, (short) 2))).all().get();
                if (round > 0) admin.deleteTopics(List.of("round-" + (round - 1))).all().get();
                while (acknowledged.size() < before + 50 && writer.isAlive()) Thread.sleep(20);
                System.out.println("done");
            }
            writes = false;
            writer.join();
        }
        Set<Integer> missing = new HashSet<>(acknowledged);
        try (Consumer<Integer, Integer> consumer = new KafkaConsumer<>(config, new IntegerDeserializer(), new IntegerDeserializer())) {
            List<TopicPartition> all = List.of(new TopicPartition("orders", 0), new TopicPartition("orders", 1), new TopicPartition("orders", 2));
            consumer.assign(all);
            consumer.seekToBeginning(all);
            Map<TopicPartition, Long> ends = consumer.endOffsets(all);
            while (all.stream().anyMatch(it -> consumer.position(it) < ends.get(it))) {
                consumer.poll(Duration.ofMillis(200)).forEach(record -> missing.remove(record.value()));
            }
        }
        System.out.println(acknowledged.size() + " " + failed.size() + " " + missing.size());
    }

    static void write(String bootstrap, Set<Integer> acknowledged, Set<Integer> failed) {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "acks", "all");
        try (Producer<Integer, Integer> producer = new KafkaProducer<>(config, new IntegerSerializer(), new IntegerSerializer())) {
            for (int next = 0; writes; next++) {
                int number = next;
                producer.send(new ProducerRecord<>("orders", number, number), (where, error) -> (error == null ? acknowledged : failed).add(number));
                java.util.concurrent.locks.LockSupport.parkNanos(10_000_000);
            }
        }
    }
}
