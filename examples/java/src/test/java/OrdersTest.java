import static org.junit.jupiter.api.Assertions.assertEquals;

import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;
import trial.junit.Cluster;
import trial.junit.TrialKafka;

/** Is every order stored once, although the leader of its partition dies? docs/getting-started/tests.md says how to run it. */
@TrialKafka(topics = "orders", secure = "SASL_SSL")
class OrdersTest {
    @Test
    void ordersSurviveADeadLeader(Cluster kafka) throws Exception {
        var settings = kafka.clientConfig("alice");
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            assertEquals(0, producer.send(new ProducerRecord<>("orders", "before")).get().offset());
            kafka.crash("leader:orders-0");
            assertEquals(1, producer.send(new ProducerRecord<>("orders", "after")).get().offset());
        }
    }
}
