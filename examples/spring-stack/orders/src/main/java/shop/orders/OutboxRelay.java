package shop.orders;

import org.springframework.context.annotation.Profile;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;

/** Moves events from the outbox to Kafka. It has a bug, which FixedOutboxRelay lacks. */
@Component
@Profile("!fixed")
class OutboxRelay {
    private final Outbox outbox;
    private final KafkaTemplate<String, String> kafka;

    OutboxRelay(Outbox outbox, KafkaTemplate<String, String> kafka) {
        this.outbox = outbox;
        this.kafka = kafka;
    }

    @Scheduled(fixedDelay = 500)
    void publish() {
        var events = outbox.findTop100ByOrderById();
        for (var event : events) {
            kafka.send(OrdersApplication.TOPIC, event.orderId, event.payload);
        }
        outbox.deleteAllInBatch(events);
    }
}
