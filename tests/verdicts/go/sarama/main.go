// Sends orders with a sarama that leaves the max timestamp of its batches at -1.
package main

import (
	"log"
	"os"

	"github.com/Shopify/sarama"
)

func main() {
	config := sarama.NewConfig()
	config.Version = sarama.V2_8_0_0
	config.Producer.Return.Successes = true
	producer, err := sarama.NewSyncProducer([]string{os.Getenv("BOOTSTRAP")}, config)
	for sent := 0; err == nil && sent < 20; sent++ {
		_, _, err = producer.SendMessage(&sarama.ProducerMessage{Topic: "orders", Value: sarama.StringEncoder("order")})
	}
	if err != nil {
		log.Fatal(err)
	}
}
