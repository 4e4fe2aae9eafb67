// A correct program with franz-go: it sends 100 numbers, and reads them back in a group.
package main

import (
	"context"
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
	missing := map[string]bool{}
	for number := range 100 {
		text := strconv.Itoa(number)
		missing[text] = true
		client.Produce(context.Background(), kgo.KeyStringRecord(text, text), nil)
		time.Sleep(100 * time.Millisecond)
	}
	for len(missing) > 0 {
		client.PollFetches(context.Background()).EachRecord(func(record *kgo.Record) { delete(missing, string(record.Value)) })
	}
	client.Close()
	if err := os.WriteFile("done", nil, 0o644); err != nil {
		log.Fatal(err)
	}
}
