import java.io.FileOutputStream;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** A consumer with four workers, and three races. The argument `fixed` removes them. */
public class Pool {
    private final Map<Long, Long> latest = new ConcurrentHashMap<>();
    private final Set<Long> welcomed = ConcurrentHashMap.newKeySet();
    private final Map<String, Integer> counters = new ConcurrentHashMap<>();
    private final FileOutputStream journal = new FileOutputStream("journal-" + UUID.randomUUID(), true);
    private final boolean fixed;

    Pool(boolean fixed) throws IOException {
        this.fixed = fixed;
    }

    Void handle(long order) throws IOException {
        long customer = order / 2;
        synchronized (fixed ? this : new Object()) {
            if (!fixed || order > latest.getOrDefault(customer, -1L)) {
                latest.put(customer, order);
                journal.write(("latest " + customer + " " + order + " .\n").getBytes());
            }
            if (!welcomed.contains(customer)) {
                journal.write(("welcome " + customer + " .\n").getBytes());
                welcomed.add(customer);
            }
            int invoice = counters.getOrDefault("invoices", 0) + 1;
            counters.put("invoices", invoice);
            journal.write(("invoice " + invoice + " .\n").getBytes());
        }
        return null;
    }

    public static void main(String[] arguments) throws IOException {
        var pool = new Pool(List.of(arguments).contains("fixed"));
        Map<String, Object> config =
                Map.of("bootstrap.servers", System.getenv("BOOTSTRAP"), "group.id", "pool", "auto.offset.reset", "earliest");
        var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        consumer.subscribe(List.of("orders"));
        var workers = Executors.newFixedThreadPool(4);
        long orders = 0;
        while (true) {
            for (int left = consumer.poll(Duration.ofSeconds(1)).count(); left > 0; left--) {
                long order = orders++;
                workers.submit(() -> pool.handle(order));
            }
        }
    }
}
