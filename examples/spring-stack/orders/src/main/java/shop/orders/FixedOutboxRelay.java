package shop.orders;

import java.util.concurrent.CompletableFuture;
import org.springframework.context.annotation.Profile;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;

/** Moves events from the outbox to Kafka, and deletes them only when Kafka has acknowledged them. */
@Component
@Profile("fixed")
class FixedOutboxRelay {
    private final Outbox outbox;
    private final KafkaTemplate<String, String> kafka;

    FixedOutboxRelay(Outbox outbox, KafkaTemplate<String, String> kafka) {
        this.outbox = outbox;
        this.kafka = kafka;
    }

    @Scheduled(fixedDelay = 500)
    void publish() {
        var events = outbox.findTop100ByOrderById();
        var sent = events.stream()
                .map(event -> kafka.send(OrdersApplication.TOPIC, event.orderId, event.payload))
                .toList();
        // `send` only puts a record into the producer's buffer, which a crash loses.
        sent.forEach(CompletableFuture::join);
        outbox.deleteAllInBatch(events);
    }
}
