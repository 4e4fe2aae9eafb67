package shop.billing;

import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import jakarta.persistence.Table;

@Entity
@Table(name = "invoices")
class Invoice {
    @Id String orderId;
    long cents;

    protected Invoice() {}

    Invoice(String orderId, long cents) {
        this.orderId = orderId;
        this.cents = cents;
    }
}
