// Sends payments with an asynchronous producer.
package main

import (
	"flag"
	"fmt"
	"log"
	"os"
	"sync"

	"github.com/Shopify/sarama"
)

func main() {
	running := start()
	sarama.Logger = log.Default()
	config := sarama.NewConfig()
	config.Version = sarama.V2_8_0_0
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	flag.BoolVar(&config.Producer.Idempotent, "idempotent", false, "use the idempotent producer")
	flag.Parse()
	if config.Producer.Idempotent {
		config.Net.MaxOpenRequests = 1
	}
	var producer sarama.AsyncProducer
	retry(func() (err error) {
		producer, err = sarama.NewAsyncProducer([]string{os.Getenv("BOOTSTRAP")}, config)
		return err
	})
	var results sync.WaitGroup
	results.Go(func() {
		for message := range producer.Successes() {
			note("acknowledged", fmt.Sprint(message.Value))
		}
	})
	results.Go(func() {
		for failure := range producer.Errors() {
			log.Println("not sent:", failure.Err)
		}
	})
	serve(running, func(request []payment) {
		for _, it := range request {
			key, value := sarama.StringEncoder(it.account), sarama.StringEncoder(it.id)
			producer.Input() <- &sarama.ProducerMessage{Topic: "payments", Key: key, Value: value}
		}
	})
	producer.AsyncClose()
	results.Wait()
}
