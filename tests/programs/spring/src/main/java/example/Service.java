package example;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.boot.ApplicationArguments;
import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** Sends 100 numbers and listens to them. Its web server tells how many it has got. */
@SpringBootApplication
@RestController
public class Service implements ApplicationRunner {
    private final KafkaTemplate<String, String> kafka;
    private final Set<String> numbers = ConcurrentHashMap.newKeySet();

    Service(KafkaTemplate<String, String> kafka) {
        this.kafka = kafka;
    }

    public static void main(String[] arguments) {
        SpringApplication.run(Service.class, arguments);
    }

    @Override
    public void run(ApplicationArguments arguments) throws InterruptedException {
        for (int number = 0; number < 100; number++) {
            kafka.send("numbers", "" + number, "" + number);
            Thread.sleep(100);
        }
    }

    @KafkaListener(topics = "numbers", groupId = "readers", properties = "auto.offset.reset=earliest")
    void hear(String number) {
        numbers.add(number);
    }

    @GetMapping("/count")
    int count() {
        return numbers.size();
    }
}
