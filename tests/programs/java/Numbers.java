import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** A correct program with Kafka's own client: it sends 100 numbers, and reads them back in a group. */
class Numbers {
    public static void main(String[] arguments) throws Exception {
        Map<String, Object> settings =
            Map.of("bootstrap.servers", System.getenv("BOOTSTRAP"), "group.id", "readers", "auto.offset.reset", "earliest");
        var missing = new HashSet<String>();
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (int number = 0; number < 100; number++) {
                missing.add("" + number);
                producer.send(new ProducerRecord<>("numbers", "" + number, "" + number));
                Thread.sleep(100);
            }
        }
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("numbers"));
            while (!missing.isEmpty()) {
                consumer.poll(Duration.ofSeconds(1)).forEach(record -> missing.remove(record.value()));
            }
        }
        Files.createFile(Path.of("done"));
    }
}
