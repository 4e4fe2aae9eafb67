import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.SaslAuthenticationException;
import org.apache.kafka.common.errors.SslAuthenticationException;
import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.apache.kafka.common.serialization.StringSerializer;

/** How Kafka's own client authenticates, and how it is refused. ../secured.py describes SECURE and SECURITY. */
class Security {
    static final String PROTOCOL = System.getenv().getOrDefault("SECURE", "");
    static final String DIRECTORY = System.getenv("SECURITY");
    static final String PACKAGE = "org.apache.kafka.common.security.";
    static final List<String> PASSWORD_MECHANISMS = List.of("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512");
    /** In the cluster CREATES, a session lasts two seconds. */
    static final long LONGER_THAN_A_SESSION_MS = 2_500;

    /** The settings that the cluster has written for a user. Empty without SECURE. */
    static Properties of(String user) {
        Properties settings = new Properties();
        if (PROTOCOL.isEmpty()) return settings;
        try (var file = Files.newBufferedReader(Path.of(DIRECTORY, user + ".properties"))) {
            settings.load(file);
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
        return settings;
    }

    static Properties withPassword(String mechanism, String password) {
        Properties settings = of("alice");
        String module = PACKAGE + (mechanism.equals("PLAIN") ? "plain.PlainLoginModule" : "scram.ScramLoginModule");
        settings.put("sasl.mechanism", mechanism);
        settings.put("sasl.jaas.config", module + " required username=\"alice\" password=\"" + password + "\";");
        return settings;
    }

    static Properties withToken() {
        Properties settings = of("alice");
        String url = "file:" + Path.of(DIRECTORY, "alice.token");
        System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", url);
        settings.put("sasl.mechanism", "OAUTHBEARER");
        settings.put("sasl.jaas.config", PACKAGE + "oauthbearer.OAuthBearerLoginModule required;");
        settings.put("sasl.login.callback.handler.class", PACKAGE + "oauthbearer.OAuthBearerLoginCallbackHandler");
        settings.put("sasl.oauthbearer.token.endpoint.url", url);
        return settings;
    }

    static KafkaProducer<String, String> producer(Properties settings) {
        settings.put("bootstrap.servers", System.getenv("CREATES"));
        settings.put("enable.idempotence", false);
        return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    }

    static void send(KafkaProducer<String, String> producer) throws Exception {
        producer.send(new ProducerRecord<>(Client.NAME + "-security", "x")).get();
    }

    static void sendOnce(Properties settings) throws Exception {
        try (var producer = producer(settings)) {
            send(producer);
        }
    }

    static double metric(KafkaProducer<String, String> producer, String name) {
        return producer.metrics().values().stream().filter(it -> it.metricName().name().equals(name))
            .mapToDouble(it -> (double) it.metricValue()).findAny().orElseThrow();
    }

    static void authenticatesAgain() throws Exception {
        try (var producer = producer(of("alice"))) {
            send(producer);
            double closed = metric(producer, "connection-close-total");
            for (int session = 0; session < 2; session++) {
                Thread.sleep(LONGER_THAN_A_SESSION_MS);
                send(producer);
            }
            Client.expect(metric(producer, "successful-reauthentication-total") >= 2, true);
            Client.expect(metric(producer, "connection-close-total"), closed);
        }
    }

    static void tried() {
        if (PROTOCOL.isEmpty()) return;
        Client.tries("missing right", () -> Client.fails(TopicAuthorizationException.class, () -> sendOnce(of("bob"))));
        if (PROTOCOL.equals("SSL")) {
            Properties noKey = of("alice");
            noKey.keySet().removeIf(key -> key.toString().startsWith("ssl.key"));
            Client.tries("no certificate", () -> Client.fails(SslAuthenticationException.class, () -> sendOnce(noKey)));
            return;
        }
        String password = of("users").getProperty("alice");
        for (String mechanism : PASSWORD_MECHANISMS) Client.tries(mechanism, () -> sendOnce(withPassword(mechanism, password)));
        Client.tries("OAUTHBEARER", () -> sendOnce(withToken()));
        Client.tries("wrong password", () -> {
            for (String mechanism : PASSWORD_MECHANISMS) {
                Client.fails(SaslAuthenticationException.class, () -> sendOnce(withPassword(mechanism, "wrong")));
            }
        });
        Client.tries("authenticates again", Security::authenticatesAgain);
    }
}
