import java.io.FileWriter;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Writes one invoice for each order. The bug: an order that is read again after a crash gets a second one. */
public class Invoices {
    public static void main(String[] arguments) throws Exception {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", System.getenv("BOOTSTRAP"),
            "group.id", "invoices",
            "auto.offset.reset", "earliest",
            "enable.auto.commit", false,
            "session.timeout.ms", 10_000);
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
             var invoices = new FileWriter("invoices.txt", true)) {
            consumer.subscribe(List.of("orders"));
            while (true) {
                var orders = consumer.poll(Duration.ofSeconds(1));
                for (var order : orders) {
                    String invoice = order.partition() + " " + order.offset();
                    invoices.write(invoice + "\n");
                }
                invoices.flush();
                if (!orders.isEmpty()) {
                    consumer.commitAsync();
                }
            }
        }
    }
}
