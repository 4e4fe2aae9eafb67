// Sends 500 payments. A payment counts as sent when all replicas in sync have it.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	client, err := kgo.NewClient(
		kgo.SeedBrokers(strings.Split(os.Getenv("BOOTSTRAP"), ",")...),
		kgo.DefaultProduceTopic("payments"),
		kgo.RequiredAcks(kgo.AllISRAcks()),
	)
	if err != nil {
		log.Fatal(err)
	}
	for number := range 500 {
		payment := fmt.Sprintf("payment-%d", number)
		client.Produce(context.Background(), kgo.KeyStringRecord(payment, payment), func(_ *kgo.Record, err error) {
			if err != nil {
				log.Fatal(err)
			}
		})
		time.Sleep(50 * time.Millisecond)
	}
	if err := client.Flush(context.Background()); err != nil {
		log.Fatal(err)
	}
}
