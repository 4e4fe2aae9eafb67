package shop.billing;

import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.stereotype.Component;
import tools.jackson.databind.json.JsonMapper;

/** Writes an invoice for each order. The order's id is its key, so a redelivered order gets no second invoice. */
@Component
class OrderListener {
    record OrderPlaced(String id, long cents) {}

    private final Invoices invoices;
    private final JsonMapper json;

    OrderListener(Invoices invoices, JsonMapper json) {
        this.invoices = invoices;
        this.json = json;
    }

    @KafkaListener(topics = "orders")
    void bill(String payload) {
        var order = json.readValue(payload, OrderPlaced.class);
        invoices.save(new Invoice(order.id(), order.cents()));
    }
}
