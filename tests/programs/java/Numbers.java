import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** A correct program with Kafka's own client: it sends 100 numbers, and reads them in a group meanwhile. */
class Numbers {
    public static void main(String[] arguments) throws Exception {
        var settings = new Properties();
        settings.putAll(Map.of("bootstrap.servers", System.getenv("BOOTSTRAP"), "group.id", "readers"));
        if (System.getenv("SECURITY") != null) settings.load(Files.newBufferedReader(Path.of(System.getenv("SECURITY"), "client.properties")));
        var sender = new Thread(() -> {
            try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
                for (int number = 0; number < 100; number++) {
                    producer.send(new ProducerRecord<>("numbers", "" + number, "" + number));
                    LockSupport.parkNanos(150_000_000);
                }
            }
        });
        sender.start();
        if (System.getenv("SHARES") != null) {
            try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
                consumer.subscribe(List.of("numbers"));
                readAll(consumer::poll);
                // close() would release the records of the last poll.
                consumer.commitSync();
            }
        } else {
            var own = new Properties();
            own.putAll(settings);
            own.put("auto.offset.reset", "earliest");
            try (var consumer = new KafkaConsumer<>(own, new StringDeserializer(), new StringDeserializer())) {
                consumer.subscribe(List.of("numbers"));
                readAll(consumer::poll);
            }
        }
        sender.join();
        Files.createFile(Path.of("done"));
    }

    static void readAll(Function<Duration, ConsumerRecords<String, String>> poll) throws Exception {
        var seen = new HashSet<String>();
        try (var read = new PrintStream("read")) {
            while (seen.size() < 100) {
                for (var record : poll.apply(Duration.ofSeconds(1))) {
                    read.println(record.partition() + " " + record.offset() + " " + record.value());
                    seen.add(record.value());
                }
            }
        }
    }
}
