import java.io.FileWriter;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/** A consumer that notes each assignment and each order. */
public class Member implements ConsumerRebalanceListener {
    public static void main(String[] arguments) {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", "kafka:9092",
            "group.id", "app",
            "auto.offset.reset", "earliest",
            "session.timeout.ms", 6000,
            "max.poll.interval.ms", 6000);
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of("orders"), new Member());
        while (true) {
            for (var order : consumer.poll(Duration.ofSeconds(1))) {
                long offset = order.offset();
                note("orders"); // breakpoint
            }
        }
    }

    static void note(String file) {
        try (var it = new FileWriter(file, true)) {
            it.write("one\n");
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
        note("assignments");
    }

    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}
}
