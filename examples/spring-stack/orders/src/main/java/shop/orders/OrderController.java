package shop.orders;

import org.springframework.http.HttpStatus;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;
import tools.jackson.databind.json.JsonMapper;

/** Stores an order and its event in one transaction. */
@RestController
class OrderController {
    record NewOrder(String id, String item, long cents) {}

    private final Orders orders;
    private final Outbox outbox;
    private final JsonMapper json;

    OrderController(Orders orders, Outbox outbox, JsonMapper json) {
        this.orders = orders;
        this.outbox = outbox;
        this.json = json;
    }

    @PostMapping("/orders")
    @ResponseStatus(HttpStatus.CREATED)
    @Transactional
    void place(@RequestBody NewOrder order) {
        orders.save(new Order(order.id(), order.item(), order.cents()));
        outbox.save(new OutboxEvent(order.id(), json.writeValueAsString(order)));
    }
}
