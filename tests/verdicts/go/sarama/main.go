// Sends orders with a sarama that leaves the max timestamp of its batches at -1.
package main

import (
	"log"
	"os"
	"time"

	"github.com/Shopify/sarama"
)

func main() {
	config := sarama.NewConfig()
	config.Version = sarama.V2_8_0_0
	config.Producer.Return.Successes = true
	config.Producer.Flush.Frequency = time.Second
	producer, err := sarama.NewSyncProducer([]string{os.Getenv("BOOTSTRAP")}, config)
	if err != nil {
		log.Fatal(err)
	}
	var orders []*sarama.ProducerMessage
	for range 20 {
		orders = append(orders, &sarama.ProducerMessage{Topic: "orders", Value: sarama.StringEncoder("order")})
	}
	err = producer.SendMessages(orders)
	if err != nil {
		log.Fatal(err)
	}
}
