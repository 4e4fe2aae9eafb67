// Gives each order a new key, repartitions, and writes its invoice exactly once. Arguments are further configs, as KEY=VALUE.
import java.time.Duration;
import java.util.Properties;
import java.util.concurrent.CountDownLatch;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Repartitioned;
import org.apache.kafka.streams.processor.api.ContextualProcessor;
import org.apache.kafka.streams.processor.api.Record;

public class StreamsRelay {
    static volatile KafkaStreams current;

    static class Invoicing extends ContextualProcessor<String, String, String, String> {
        @Override
        public void process(Record<String, String> order) {
            String id = context().recordMetadata().map(it -> it.partition() + "/" + it.offset()).orElseThrow();
            context().forward(new Record<>(id, id, order.timestamp()));
        }
    }

    public static void main(String[] arguments) throws InterruptedException {
        System.setProperty("org.slf4j.simpleLogger.defaultLogLevel", "warn");
        System.setProperty("org.slf4j.simpleLogger.log.org.apache.kafka.clients.consumer.internals", "info");
        var configs = new Properties();
        configs.put("bootstrap.servers", System.getenv("BOOTSTRAP"));
        configs.put("application.id", "app");
        configs.put("processing.guarantee", "exactly_once_v2");
        configs.put("commit.interval.ms", "1000");
        configs.put("metadata.max.age.ms", "30000");
        configs.put("default.key.serde", Serdes.StringSerde.class);
        configs.put("default.value.serde", Serdes.StringSerde.class);
        for (String it : arguments) configs.put(it.split("=")[0], it.split("=")[1]);
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            if (current != null) current.close(Duration.ofSeconds(20));
        }));
        while (true) {
            runUntilError(configs);
            Thread.sleep(1000);
        }
    }

    static void runUntilError(Properties configs) throws InterruptedException {
        var builder = new StreamsBuilder();
        // With a fixed number of partitions, the internal topic stays valid when the input grows.
        builder.<String, String>stream("orders").process(Invoicing::new).repartition(Repartitioned.numberOfPartitions(3)).to("invoices");
        var failed = new CountDownLatch(1);
        try (var streams = new KafkaStreams(builder.build(), configs)) {
            current = streams;
            streams.setStateListener((state, before) -> {
                if (state == KafkaStreams.State.ERROR) failed.countDown();
            });
            streams.start();
            failed.await();
        } catch (KafkaException error) {
            System.out.println("starting again: " + error);
        }
    }
}
