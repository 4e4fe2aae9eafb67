package trial.junit;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.URI;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

@TrialKafka(topics = "orders", brokers = 1, config = {"delete.topic.enable=true", "log.cleaner.threads=2"})
class SetupTest {
    @Test
    @TrialKafka(topics = "payments", partitions = 2, brokers = 2)
    void annotationsAddUp(Cluster kafka) {
        assertEquals(List.of("orders", "payments"), kafka.topics());
        assertEquals(2, kafka.who("all:brokers").size());
        assertTrue(kafka.status().contains("payments-1"));
        assertFalse(kafka.status().contains("orders-1"));
        assertTrue(kafka.notes().toString().contains("log.cleaner.threads"));
        assertThrows(IllegalStateException.class, kafka::schemaRegistry);
        assertThrows(IllegalStateException.class, () -> kafka.clientConfig("alice"));
    }

    @Test
    @TrialKafka(secure = "SASL_SSL")
    void eachUserHasCredentials(Cluster kafka) {
        assertEquals(kafka.securityFolder().resolve("ca.pem").toString(), kafka.clientConfig().get("ssl.truststore.location"));
        assertTrue(kafka.clientConfig("bob").get("sasl.jaas.config").toString().contains("username=\"bob\""));
        assertThrows(IllegalArgumentException.class, () -> kafka.clientConfig("eve"));
    }

    @Test
    @TrialKafka(schemaRegistryProperty = "shop.registry")
    void theRegistryResponds() throws IOException {
        try (var body = URI.create(System.getProperty("shop.registry") + "/subjects").toURL().openStream()) {
            assertEquals("[]", new String(body.readAllBytes()));
        }
    }

    @AfterAll
    static void thePropertyIsCleared() {
        assertNull(System.getProperty("shop.registry"));
    }

    @TrialKafka(topics = "base")
    abstract static class OfSession {
        private static String first;

        @Test
        void classesShareOneSettledCluster(Cluster kafka) {
            first = first == null ? kafka.bootstrap() : first;
            assertEquals(first, kafka.bootstrap());
            assertTrue(kafka.topics().containsAll(List.of("orders", "base", getClass().getSimpleName())));
            assertFalse(kafka.status().contains("down"));
            kafka.crash("controller:standby");
        }
    }

    @Nested
    @TrialKafka(session = true, topics = "One")
    class One extends OfSession {}

    @Nested
    @TrialKafka(session = true, topics = "Other")
    class Other extends OfSession {}
}
