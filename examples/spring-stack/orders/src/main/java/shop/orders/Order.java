package shop.orders;

import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import jakarta.persistence.Table;

@Entity
@Table(name = "orders")
class Order {
    @Id String id;
    String item;
    long cents;

    protected Order() {}

    Order(String id, String item, long cents) {
        this.id = id;
        this.item = item;
        this.cents = cents;
    }
}
