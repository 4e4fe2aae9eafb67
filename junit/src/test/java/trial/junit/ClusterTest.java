package trial.junit;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;

@TrialKafka(topics = "orders", partitions = 2)
class ClusterTest {
    private static void assertHas(String text, String... parts) {
        for (String part : parts) {
            assertTrue(text.contains(part), part + " is not in: " + text);
        }
    }

    @RepeatedTest(2)
    void eachTestHasANewCluster(Cluster kafka) {
        assertEquals(List.of("orders"), kafka.topics());
        kafka.createTopic("payments", 1, "retention.ms=1000");
        assertEquals(List.of("orders", "payments"), kafka.topics());
    }

    @Test
    void faultsReachTheCluster(Cluster kafka) {
        kafka.cutOneWay("broker-1", "clients");
        kafka.delay("broker-2", "clients", Duration.ofMillis(20));
        kafka.slowDisk("broker-3", Duration.ofMillis(5));
        kafka.next(Requests.of("Produce").times(3).topic("orders").partition(1).close().after());
        assertHas(kafka.status(), "cut broker-1 > clients", "delay broker-2 > clients 20ms", "5ms", "orders-1");
        assertHas(kafka.pending(), "3 Produce", "partition=1", "close after");
        assertEquals(kafka.who("leader:orders-0"), kafka.crash("leader:orders-0"));
        assertHas(kafka.status(), "down");
    }

    @Test
    @TrialKafka(brokers = 1)
    void mistakesAreNamed(Cluster kafka) {
        assertEquals(List.of("broker-1"), kafka.who("all:brokers"));
        assertHas(assertThrows(IllegalStateException.class, () -> kafka.crash("borker-1")).getMessage(), "`broker-1`");
        assertThrows(IllegalArgumentException.class, () -> kafka.restart("broker-1\nquit"));
        var refused = assertThrows(IllegalStateException.class, () -> new Cluster("--set=topology.brokres=1"));
        assertHas(refused.getMessage(), "exit code 2", "brokres");
    }

    @Test
    @TrialKafka(brokers = 1)
    void aFaultWithoutAHitIsReported(Cluster kafka) {
        PrintStream original = System.err;
        var printed = new ByteArrayOutputStream();
        System.setErr(new PrintStream(printed, true));
        try {
            kafka.next(Requests.of("Produce").topic("order").close());
            kafka.settle();
            assertHas(printed.toString(), "WARNING", "never hit", "topic=order");
            kafka.next(Requests.of("Fetch").close());
            kafka.close();
            assertHas(printed.toString(), "Fetch");
        } finally {
            System.setErr(original);
        }
    }

    @Nested
    @TrialKafka(bootstrapProperty = "shop.bootstrap")
    class Shared {
        private static String first;

        @RepeatedTest(2)
        void theClusterStaysAndIsWholeAgain(Cluster kafka) {
            first = first == null ? kafka.bootstrap() : first;
            assertEquals(first, System.getProperty("shop.bootstrap"));
            assertEquals(first, kafka.bootstrap());
            assertFalse(kafka.status().contains("down"));
            assertNotEquals(List.of(), kafka.crash("controller:standby"));
        }
    }
}
