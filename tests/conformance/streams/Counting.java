import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Produced;

/**
 * A Kafka Streams application that counts its input, and what feeds and judges it.
 *
 *   Counting create NAME                     its topics
 *   Counting count NAME GUARANTEE DIRECTORY  an instance of the application; runs until it is killed, and prints `works` when it has input
 *   Counting feed NAME                       sends numbers to it, until it is told to stop on standard input; prints how many
 *   Counting judge NAME COUNT                waits until it has seen all numbers, and prints how many it has counted twice
 */
class Counting {
    static final int PARTITIONS = 4;
    static final int KEYS = 20;
    static final String BOOTSTRAP = System.getenv("BOOTSTRAP");

    static Properties settings(Object... more) {
        Properties settings = new Properties();
        settings.put("bootstrap.servers", BOOTSTRAP);
        for (int n = 0; n < more.length; n += 2) settings.put(more[n], more[n + 1]);
        return settings;
    }

    static String input(String name) {
        return name + "-input";
    }

    /** Has a record for each input: its number, and how many of its key there were up to it. */
    static String output(String name) {
        return name + "-output";
    }

    static void create(String name) throws Exception {
        try (var admin = Admin.create(settings())) {
            admin.createTopics(List.of(new NewTopic(input(name), PARTITIONS, (short) 3), new NewTopic(output(name), PARTITIONS, (short) 3))).all().get();
        }
    }

    static void count(String name, String guarantee, String directory) {
        var builder = new StreamsBuilder();
        var works = new AtomicInteger();
        builder.<String, String>stream(input(name)).peek((key, number) -> {
            if (works.incrementAndGet() == 100) System.out.println("works");
        }).groupByKey()
            .aggregate(() -> "0", (key, number, before) -> number + " " + (Integer.parseInt(before.substring(before.indexOf(' ') + 1)) + 1))
            .toStream().to(output(name), Produced.with(Serdes.String(), Serdes.String()));
        var streams = new KafkaStreams(builder.build(), settings(
            "application.id", name, "processing.guarantee", guarantee, "state.dir", directory, "replication.factor", 3,
            "default.key.serde", Serdes.StringSerde.class, "default.value.serde", Serdes.StringSerde.class,
            // Every change of a count is sent on.
            "statestore.cache.max.bytes", 0, "num.stream.threads", 2, "commit.interval.ms", guarantee.startsWith("exactly") ? 100 : 2_000,
            "auto.offset.reset", "earliest", "session.timeout.ms", 6_000, "heartbeat.interval.ms", 500,
            // Another instance waits for the transactions of one that is dead.
            "producer.transaction.timeout.ms", 5_000, "metadata.max.age.ms", 2_000
        ));
        streams.setUncaughtExceptionHandler(error -> {
            error.printStackTrace();
            return StreamThreadExceptionResponse.REPLACE_THREAD;
        });
        streams.start();
    }

    static void feed(String name) throws Exception {
        int sent = 0;
        try (var producer = new KafkaProducer<>(settings("acks", "all", "linger.ms", 5), new StringSerializer(), new StringSerializer())) {
            while (System.in.available() == 0) {
                producer.send(new ProducerRecord<>(input(name), "key " + sent % KEYS, "" + sent), (told, error) -> {
                    if (error != null) {
                        error.printStackTrace();
                        System.exit(1);
                    }
                });
                sent++;
                Thread.sleep(5);
            }
        }
        System.out.println(sent);
    }

    /** How often each number was counted, and the greatest count of each key. */
    static void judge(String name, int count) {
        int[] times = new int[count];
        Map<String, Integer> counts = new TreeMap<>();
        long end = System.nanoTime() + Duration.ofMinutes(2).toNanos(), read = System.nanoTime();
        try (var it = new KafkaConsumer<>(settings("isolation.level", "read_committed"), new StringDeserializer(), new StringDeserializer())) {
            var partitions = IntStream.range(0, PARTITIONS).mapToObj(n -> new TopicPartition(output(name), n)).toList();
            it.assign(partitions);
            it.seekToBeginning(partitions);
            // Three seconds longer, for what comes twice.
            for (long last = end; System.nanoTime() < last; ) {
                for (var record : it.poll(Duration.ofMillis(200))) {
                    String[] words = record.value().split(" ");
                    times[Integer.parseInt(words[0])]++;
                    read = System.nanoTime();
                    counts.merge(record.key(), Integer.parseInt(words[1]), Math::max);
                }
                if (last == end && IntStream.of(times).allMatch(n -> n > 0)) last = Math.min(end, System.nanoTime() + 3_000_000_000L);
            }
        }
        long missing = IntStream.of(times).filter(n -> n == 0).count(), twice = IntStream.of(times).filter(n -> n > 1).count();
        int total = counts.values().stream().mapToInt(n -> n).sum();
        System.out.printf("missing %d, twice %d, counted %d%n", missing, twice, total - count);
        if (missing > 0) {
            System.err.printf("%d missing outputs have a later output of the same key, so they are lost. The last output was read %d s ago%n",
                lost(times), Duration.ofNanos(System.nanoTime() - read).toSeconds());
        }
    }

    /** The outputs of a key come in order. So those behind its last one may only be late. */
    static int lost(int[] times) {
        boolean[] later = new boolean[KEYS];
        int lost = 0;
        for (int number = times.length - 1; number >= 0; number--) {
            if (times[number] > 0) later[number % KEYS] = true;
            else if (later[number % KEYS]) lost++;
        }
        return lost;
    }

    public static void main(String[] words) throws Exception {
        switch (words[0]) {
            case "create" -> create(words[1]);
            case "count" -> count(words[1], words[2], words[3]);
            case "feed" -> feed(words[1]);
            case "judge" -> judge(words[1], Integer.parseInt(words[2]));
            default -> throw new IllegalArgumentException(words[0]);
        }
    }
}
