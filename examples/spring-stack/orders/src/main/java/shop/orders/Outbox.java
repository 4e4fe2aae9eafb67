package shop.orders;

import java.util.List;
import org.springframework.data.jpa.repository.JpaRepository;

interface Outbox extends JpaRepository<OutboxEvent, Long> {
    List<OutboxEvent> findTop100ByOrderById();
}
