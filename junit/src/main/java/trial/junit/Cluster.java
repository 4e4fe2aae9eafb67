package trial.junit;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/**
 * A Kafka cluster on real sockets: {@code trial serve --for-tests} as a child process. It ends with this JVM at the
 * latest, also after {@code kill -9}, and removes its data.
 *
 * <p>A node is named as {@code broker-1}, or by its role, as {@code leader:orders-0}, {@code coordinator:billing} or
 * {@code controller:active}. A command that the cluster refuses throws an {@link IllegalStateException} with the reason.
 */
public final class Cluster implements AutoCloseable {
    /** The program ends every command within a minute. */
    private static final int PATIENCE_S = 120;
    private static final JsonObject END = new JsonObject();
    private static final String UNUSED_FAULT = "injected fault never hit a request: ";

    private final Process process;
    private final CompletableFuture<Void> outputRead = new CompletableFuture<>();
    private final BlockingQueue<JsonObject> results = new LinkedBlockingQueue<>();
    private final List<String> notes = new CopyOnWriteArrayList<>();
    private final JsonObject ready;

    /** Starts three brokers and three controllers, and waits until they serve. The options are those of {@code serve}. */
    public Cluster(String... options) {
        try {
            process = new ProcessBuilder(Program.with(words(List.of("serve", "--for-tests"), options)))
                    .redirectErrorStream(true)
                    .start();
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
        Thread reader = new Thread(this::read, "trial-serve");
        reader.setDaemon(true);
        reader.start();
        try {
            JsonObject first = result("serve");
            // The results of --do come first.
            while (!first.has("bootstrap")) {
                first = result("serve");
            }
            ready = first;
        } catch (RuntimeException error) {
            close();
            throw error;
        }
    }

    /** The {@code bootstrap.servers} for your clients. */
    public String bootstrap() {
        return ready.get("bootstrap").getAsString();
    }

    /** The URL of the schema registry. */
    public String schemaRegistry() {
        if (!ready.has("schema_registry")) {
            throw new IllegalStateException("the cluster has no schema registry: start it with schemaRegistry = true");
        }
        return ready.get("schema_registry").getAsString();
    }

    /** A new map with all that Kafka's clients need to connect: on a secure cluster as {@code admin}, a super user. */
    public Map<String, Object> clientConfig() {
        return ready.has("security") ? clientConfig("admin") : new HashMap<>(Map.of("bootstrap.servers", bootstrap()));
    }

    /** The same for a user of a secure cluster: {@code alice} may use all topics and groups, {@code bob} none. */
    public Map<String, Object> clientConfig(String user) {
        Path folder = securityFolder();
        if (!users().contains(user)) {
            throw new IllegalArgumentException("no user '" + user + "': there are " + String.join(", ", users()));
        }
        Map<String, Object> config = new HashMap<>(Map.of("bootstrap.servers", bootstrap()));
        try {
            for (String line : Files.readAllLines(folder.resolve(user + ".properties"))) {
                String[] pair = line.split("=", 2);
                config.put(pair[0], pair[1]);
            }
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
        return config;
    }

    /** The certificates, keys and passwords that a secure cluster has made. */
    public Path securityFolder() {
        if (users().isEmpty()) {
            throw new IllegalStateException("the cluster has made no users: start it with secure = \"SASL_SSL\"");
        }
        return Path.of(ready.getAsJsonObject("security").get("folder").getAsString());
    }

    /** What the cluster has said by itself, such as the reason for which it has disconnected a client. */
    public List<String> notes() {
        return List.copyOf(notes);
    }

    /** Creates a topic with three replicas. Settings are written as {@code replication=2} or {@code retention.ms=1000}. */
    public void createTopic(String name, int partitions, String... settings) {
        say(List.of("topic", name, "partitions=" + partitions), settings);
    }

    /** The names of all topics but Kafka's own. */
    public List<String> topics() {
        return run("topics").lines().toList();
    }

    /** The nodes that have these roles now. */
    public List<String> who(String... roles) {
        return say(List.of("who"), roles).lines().toList();
    }

    /** Kills nodes, like {@code kill -9}. Returns their names. */
    public List<String> crash(String... nodes) {
        return each("crash", nodes);
    }

    /** Asks nodes to shut down in order. Returns their names. */
    public List<String> shutdown(String... nodes) {
        return each("shutdown", nodes);
    }

    /** Starts nodes that are down. {@link #settle} waits until they have caught up. */
    public void restart(String... nodes) {
        say(List.of("restart"), nodes);
    }

    /** Freezes nodes. Returns their names. */
    public List<String> pause(String... nodes) {
        return each("pause", nodes);
    }

    /** Lets frozen nodes go on. */
    public void resume(String... nodes) {
        say(List.of("resume"), nodes);
    }

    /** Breaks the links between a side and all others. A side is nodes with commas, brokers, controllers or clients. */
    public void cut(String side) {
        say(List.of("cut", side));
    }

    /** Breaks the links between two sides. */
    public void cut(String one, String other) {
        say(List.of("cut", one, other));
    }

    /** Breaks only the direction from one side to the other. */
    public void cutOneWay(String from, String to) {
        say(List.of("cut", from, ">", to));
    }

    /** Delays the messages between two sides. */
    public void delay(String one, String other, Duration by) {
        say(List.of("delay", one, other, time(by)));
    }

    /** Closes the connections between two sides. */
    public void reset(String one, String other) {
        say(List.of("reset", one, other));
    }

    /** Lets every disk operation of a node take this much longer. */
    public void slowDisk(String node, Duration by) {
        say(List.of("slow_disk", node, time(by)));
    }

    /**
     * Changes the responses to the next requests of clients: {@code next(Requests.of("Produce").close())}. A fault that
     * ends without a hit gives a warning on {@code System.err}, and a {@linkplain #notes note}.
     */
    public void next(Requests requests) {
        run("next " + requests);
    }

    /** What {@link #next} has asked for, and how many requests it has hit. */
    public String pending() {
        return run("pending");
    }

    /** Ends what {@link #next} has asked for. */
    public void clear() {
        run("clear");
    }

    /** Ends all faults of links, disks and requests, and resumes frozen nodes. */
    public void heal() {
        run("heal");
    }

    /** Heals, starts the nodes that are down, and waits until all replicas are in sync. */
    public void settle() {
        run("settle");
    }

    /** The state of nodes and partitions, as text for people. */
    public String status() {
        return run("status");
    }

    /** Carries out a line as typed to {@code trial serve}, and returns the answer. */
    public synchronized String run(String line) {
        if (line.isBlank() || line.contains("\n")) {
            throw new IllegalArgumentException("expected one line with a command: " + line);
        }
        try {
            process.getOutputStream().write((line + "\n").getBytes(UTF_8));
            process.getOutputStream().flush();
        } catch (IOException ended) {
            // The result says why the cluster has ended.
        }
        return result(line).get("text").getAsString();
    }

    /** Ends the cluster, and removes its data. */
    @Override
    public void close() {
        try {
            process.getOutputStream().close();
        } catch (IOException ended) {
            // It has ended already.
        }
        process.onExit().join();
        outputRead.join();
    }

    static String time(Duration duration) {
        return duration.toNanos() / 1_000 + "us";
    }

    private static List<String> words(List<String> first, String... more) {
        List<String> words = new ArrayList<>(first);
        words.addAll(List.of(more));
        return words;
    }

    private List<String> users() {
        JsonObject security = ready.getAsJsonObject("security");
        return security == null
                ? List.of()
                : security.getAsJsonArray("users").asList().stream().map(JsonElement::getAsString).toList();
    }

    private String say(List<String> first, String... more) {
        List<String> words = words(first, more);
        for (String word : words) {
            if (!word.matches("\\S+")) {
                throw new IllegalArgumentException("expected one word: '" + word + "'");
            }
        }
        return run(String.join(" ", words));
    }

    private List<String> each(String command, String... nodes) {
        List<String> names = nodes.length == 0 ? List.of() : who(nodes);
        say(List.of(command), names.toArray(String[]::new));
        return names;
    }

    private void read() {
        try (BufferedReader lines = process.inputReader(UTF_8)) {
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                // Lines of standard error are no JSON.
                JsonObject message = line.startsWith("{\"") ? JsonParser.parseString(line).getAsJsonObject() : null;
                if (message == null || message.get("event").getAsString().equals("note")) {
                    String note = message == null ? line : message.get("text").getAsString();
                    notes.add(note);
                    if (note.startsWith(UNUSED_FAULT)) {
                        System.err.println("WARNING kafka: " + note);
                    }
                } else {
                    results.add(message);
                }
            }
        } catch (IOException error) {
            notes.add(error.toString());
        } finally {
            results.add(END);
            outputRead.complete(null);
        }
    }

    private JsonObject result(String line) {
        JsonObject result = null;
        try {
            result = results.poll(PATIENCE_S, TimeUnit.SECONDS);
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
        }
        if (result == null) {
            // A late result would be taken for that of the next command.
            process.destroy();
            throw new IllegalStateException(line + ": interrupted, or no response within " + PATIENCE_S + " s");
        }
        if (result == END) {
            results.add(END);
            int code = process.onExit().join().exitValue();
            throw new IllegalStateException(
                    line + ": the cluster has ended with exit code " + code + "\n" + String.join("\n", notes));
        }
        if (result.get("event").getAsString().equals("not_done")) {
            throw new IllegalStateException(line + ": " + result.get("text").getAsString());
        }
        return result;
    }
}
