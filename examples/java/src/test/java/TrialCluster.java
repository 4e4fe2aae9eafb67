import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/**
 * A Kafka cluster for tests: {@code trial serve} as a child process, with three brokers and three controllers on free
 * ports. The environment variable {@code TRIAL} names the program. Without it, {@code trial} must be in the PATH.
 * The cluster ends with this process at the latest, and removes its data.
 */
final class TrialCluster implements AutoCloseable {
    private final ObjectMapper json = new ObjectMapper();
    private final Process process;
    private final BufferedReader output;
    /** The bootstrap.servers for your clients. */
    final String bootstrap;

    TrialCluster(String... options) throws IOException {
        String program = System.getenv().getOrDefault("TRIAL", "trial");
        List<String> command = new ArrayList<>(List.of(program.split(" ")));
        command.addAll(List.of("serve", "--listen", "127.0.0.1:0", "--format", "jsonl", "--end-with-stdin"));
        command.addAll(List.of(options));
        process = new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
        output = process.inputReader();
        bootstrap = next(Set.of("ready")).get("bootstrap").asText();
    }

    /** Carries out a command, such as {@code crash leader:orders-0}. Returns what was done. */
    String run(String command) throws IOException {
        process.outputWriter().write(command + "\n");
        process.outputWriter().flush();
        JsonNode result = next(Set.of("done", "not_done", "answer"));
        String text = result.get("text").asText();
        if (result.get("event").asText().equals("not_done")) {
            throw new IllegalStateException(command + ": " + text);
        }
        return text;
    }

    private JsonNode next(Set<String> events) throws IOException {
        for (String line = output.readLine(); line != null; line = output.readLine()) {
            JsonNode message = json.readTree(line);
            if (events.contains(message.get("event").asText())) {
                return message;
            }
        }
        throw new IllegalStateException("trial serve has ended");
    }

    @Override
    public void close() throws IOException, InterruptedException {
        process.outputWriter().write("quit\n");
        process.outputWriter().close();
        while (output.readLine() != null) {
            // A full pipe would keep it from ending.
        }
        process.waitFor();
    }
}
