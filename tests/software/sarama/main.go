// Sends orders asynchronously. When each has its result, it writes the acknowledged ones to a file.
package main

import (
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"github.com/Shopify/sarama"
)

const orders = 400

func main() {
	config := sarama.NewConfig()
	config.Version = sarama.V2_8_0_0
	config.Metadata.Retry.Max = 40
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	producer, err := sarama.NewAsyncProducer([]string{"kafka:9092"}, config)
	if err != nil {
		log.Fatal(err)
	}
	go func() {
		for order := range orders {
			producer.Input() <- &sarama.ProducerMessage{Topic: "orders", Value: sarama.StringEncoder(strconv.Itoa(order))}
			time.Sleep(40 * time.Millisecond)
		}
	}()
	var acknowledged []byte
	for range orders {
		select {
		case message := <-producer.Successes():
			acknowledged = fmt.Appendln(acknowledged, message.Value)
		case failure := <-producer.Errors():
			log.Print(failure)
		}
	}
	if err := os.WriteFile("acknowledged", acknowledged, 0o644); err != nil {
		log.Fatal(err)
	}
}
