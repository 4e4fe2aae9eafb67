// Sends orders with the default Writer of kafka-go, which asks for no acknowledgement.
package main

import (
	"context"
	"log"
	"os"
	"strconv"

	"github.com/segmentio/kafka-go"
)

func main() {
	writer := &kafka.Writer{Addr: kafka.TCP(os.Getenv("BOOTSTRAP")), Topic: "orders", AllowAutoTopicCreation: true}
	if len(os.Args) > 1 {
		writer.RequiredAcks = kafka.RequireAll
	}
	for order := range 30 {
		if err := writer.WriteMessages(context.Background(), kafka.Message{Value: []byte(strconv.Itoa(order))}); err != nil {
			log.Print(err)
		}
	}
	if err := writer.Close(); err != nil {
		log.Fatal(err)
	}
}
