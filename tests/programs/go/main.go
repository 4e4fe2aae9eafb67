// A correct program with franz-go: it sends 100 numbers, and reads them in a group meanwhile.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	brokers := kgo.SeedBrokers(strings.Split(os.Getenv("BOOTSTRAP"), ",")...)
	client, err := kgo.NewClient(brokers, kgo.DefaultProduceTopic("numbers"), kgo.ConsumerGroup("readers"), kgo.ConsumeTopics("numbers"))
	if err != nil {
		log.Fatal(err)
	}
	go func() {
		for number := range 100 {
			text := strconv.Itoa(number)
			client.Produce(context.Background(), kgo.KeyStringRecord(text, text), nil)
			time.Sleep(150 * time.Millisecond)
		}
	}()
	read, err := os.Create("read")
	if err != nil {
		log.Fatal(err)
	}
	seen := map[string]bool{}
	for len(seen) < 100 {
		client.PollFetches(context.Background()).EachRecord(func(record *kgo.Record) {
			fmt.Fprintln(read, record.Partition, record.Offset, string(record.Value))
			seen[string(record.Value)] = true
		})
	}
	client.Close()
	if err := os.WriteFile("done", nil, 0o644); err != nil {
		log.Fatal(err)
	}
}
