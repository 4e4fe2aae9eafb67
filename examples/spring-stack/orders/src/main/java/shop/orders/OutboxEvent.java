package shop.orders;

import jakarta.persistence.Entity;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.GenerationType;
import jakarta.persistence.Id;
import jakarta.persistence.Table;

/** An event that is not yet in Kafka. */
@Entity
@Table(name = "outbox")
class OutboxEvent {
    @Id
    @GeneratedValue(strategy = GenerationType.IDENTITY)
    Long id;

    String orderId;
    String payload;

    protected OutboxEvent() {}

    OutboxEvent(String orderId, String payload) {
        this.orderId = orderId;
        this.payload = payload;
    }
}
