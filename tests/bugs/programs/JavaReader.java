// Handles each order before the next poll, which may commit it. Arguments are further configs, as KEY=VALUE.
import java.io.FileOutputStream;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringDeserializer;

public class JavaReader {
    static volatile boolean isRunning = true;

    public static void main(String[] arguments) throws Exception {
        System.setProperty("org.slf4j.simpleLogger.defaultLogLevel", "warn");
        var configs = new Properties();
        configs.put("bootstrap.servers", System.getenv("BOOTSTRAP"));
        configs.put("group.id", "app");
        configs.put("auto.offset.reset", "earliest");
        configs.put("metadata.max.age.ms", "30000");
        for (String it : arguments) configs.put(it.split("=")[0], it.split("=")[1]);
        String journal = System.getenv("HOSTNAME") + ".journal";
        var closed = new CompletableFuture<Void>();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            isRunning = false;
            closed.join();
        }));
        try {
            while (isRunning) consume(configs, journal);
        } finally {
            closed.complete(null);
        }
    }

    static void consume(Properties configs, String journal) throws InterruptedException {
        try (var consumer = new KafkaConsumer<>(configs, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("orders"));
            while (isRunning) {
                for (var order : consumer.poll(Duration.ofSeconds(1))) {
                    // The work for an order, such as a call to another service.
                    Thread.sleep(10);
                    note(journal, order.partition() + "/" + order.offset());
                }
            }
        } catch (KafkaException error) {
            System.out.println("starting again: " + error);
            Thread.sleep(1000);
        }
    }

    static void note(String journal, String order) throws InterruptedException {
        while (true) {
            try (var file = new FileOutputStream(journal, true)) {
                file.write(("\nhandled " + order + " .\n").getBytes());
                file.getFD().sync();
                return;
            } catch (IOException error) {
                System.out.println("journal: " + error);
                Thread.sleep(1000);
            }
        }
    }
}
