package trial.junit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.opentest4j.AssertionFailedError;

/**
 * Runs a scenario, with the programs in it, under many seeds: {@code Simulation.of("src/test/ledger").seeds(50).run()}.
 *
 * <p>In the scenario, {@code java} is that of the test and has its class path, so a program is {@code ["java", "Ledger"]}.
 * The system properties {@code trial.seeds} and {@code trial.base} choose other seeds for all simulations.
 */
public final class Simulation {
    private final String scenario;
    private final List<String> options = new ArrayList<>();
    private int seeds = 20;

    private Simulation(String scenario) {
        this.scenario = scenario;
    }

    /** A scenario file, seen from the working directory, or a name from {@code trial list scenarios}. */
    public static Simulation of(String scenario) {
        return new Simulation(scenario);
    }

    /** The number of runs. Default: 20. */
    public Simulation seeds(int count) {
        seeds = count;
        return this;
    }

    /** Adds random faults: {@code light}, {@code default} or {@code heavy}. */
    public Simulation nemesis(String name) {
        return options("--nemesis=" + name);
    }

    /** Names what must hold, such as {@code no_loss}. */
    public Simulation require(String requirement) {
        return options("--require=" + requirement);
    }

    /** Gives the programs an environment variable. A repro keeps only its name. */
    public Simulation env(String name, String value) {
        return options("--env=" + name + "=" + value);
    }

    /** Changes a value of the scenario, such as {@code topology.brokers}. */
    public Simulation set(String path, String value) {
        return options("--set=" + path + "=" + value);
    }

    /** Adds options of {@code trial fuzz}. */
    public Simulation options(String... more) {
        options.addAll(List.of(more));
        return this;
    }

    /** Fails the test at the first seed that fails, with the report and the command that repeats it. Returns the summary. */
    public String run() {
        // Simulations that run side by side need results of their own.
        String unique = UUID.nameUUIDFromBytes((scenario + options).getBytes(UTF_8)).toString().substring(0, 6);
        String name = new File(scenario).getName().replaceFirst("\\..*", "");
        List<String> words = new ArrayList<>(List.of(
                "fuzz",
                "--seeds=" + System.getProperty("trial.seeds", Integer.toString(seeds)),
                "--base=" + System.getProperty("trial.base", "1"),
                "--out=target/trial/tests/" + name + "-" + unique,
                "--env=CLASSPATH=" + System.getProperty("java.class.path")));
        words.addAll(List.of("--stop-after=1", "--no-regressions", "--no-progress", "--no-ci", "--color=never"));
        words.addAll(options);
        words.addAll(List.of("--", scenario));
        try {
            ProcessBuilder builder = new ProcessBuilder(Program.with(words)).redirectErrorStream(true);
            // The commands of a report must find the same `java`.
            String own = Path.of(System.getProperty("java.home"), "bin").toString();
            builder.environment().merge("PATH", own, (path, first) -> first + File.pathSeparator + path);
            String typed = "PATH=" + Program.typed(List.of(own)) + ":\"$PATH\" " + Program.typed(Program.with(List.of()));
            builder.environment().put("TRIAL_COMMAND", typed);
            builder.environment().put("TRIAL_ENDS_WITH_PARENT", "1");
            Process process = builder.start();
            String report = new String(process.getInputStream().readAllBytes(), UTF_8);
            if (process.onExit().join().exitValue() != 0) {
                throw new AssertionFailedError(errorFirst(report));
            }
            return report;
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    /** The headline of the failure on one line, then its report, then the campaign. Test runners show the first line. */
    private static String errorFirst(String output) {
        String folder = "in " + Path.of("").toAbsolutePath() + ":\n";
        Matcher report = Pattern.compile("(?m)^FAIL  .*\n((?: {6}.*\n)+)").matcher(output);
        if (!report.find()) {
            return folder + output;
        }
        String headline = report.group(1).strip().replaceAll("\\s+", " ");
        return headline + "\n\n" + folder + output.substring(report.start()) + "\n" + output.substring(0, report.start());
    }
}
