import java.io.FileWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Writes one invoice for each order. It knows the invoices that it has written before a crash. */
public class InvoicesMended {
    public static void main(String[] arguments) throws Exception {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", System.getenv("BOOTSTRAP"),
            "group.id", "invoices",
            "auto.offset.reset", "earliest",
            "enable.auto.commit", false,
            "session.timeout.ms", 10_000);
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
             var invoices = new FileWriter("invoices.txt", true)) {
            var written = new HashSet<>(Files.readAllLines(Path.of("invoices.txt")));
            consumer.subscribe(List.of("orders"));
            while (true) {
                var orders = consumer.poll(Duration.ofSeconds(1));
                for (var order : orders) {
                    String invoice = order.partition() + " " + order.offset();
                    if (written.add(invoice)) {
                        invoices.write(invoice + "\n");
                    }
                }
                invoices.flush();
                if (!orders.isEmpty()) {
                    consumer.commitAsync();
                }
            }
        }
    }
}
