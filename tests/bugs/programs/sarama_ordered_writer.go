// Sends numbered payments with an asynchronous producer. To keep their order, it allows one request in flight.
package main

import (
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"sync"

	"github.com/IBM/sarama"
)

func main() {
	running := start()
	sarama.Logger = log.Default()
	config := sarama.NewConfig()
	config.Version = sarama.V2_8_0_0
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	config.Net.MaxOpenRequests = 1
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
	sender, number := rand.Int64(), 0
	serve(running, func(request []payment) {
		for _, it := range request {
			number++
			key, value := sarama.StringEncoder(it.account), sarama.StringEncoder(fmt.Sprintf("p%d/%d", sender, number))
			producer.Input() <- &sarama.ProducerMessage{Topic: "payments", Key: key, Value: value}
		}
	})
	producer.AsyncClose()
	results.Wait()
}
