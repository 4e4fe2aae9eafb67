import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;
import trial.junit.Cluster;
import trial.junit.TrialKafka;

/** Is every order stored once, although the leader of its partition dies? docs/getting-started/tests.md says how to run it. */
@TrialKafka(topics = "orders")
class OrdersTest {
    @Test
    void ordersSurviveADeadLeader(Cluster kafka) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", kafka.bootstrap());
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            assertEquals(0, producer.send(new ProducerRecord<>("orders", "before")).get().offset());
            kafka.crash("leader:orders-0");
            assertEquals(1, producer.send(new ProducerRecord<>("orders", "after")).get().offset());
        }
    }
}
