// Writes an invoice for each order exactly once. After an error it starts a new client. A fatal error of a new client ends it.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var timeout = flag.Duration("timeout", 0, "the delivery timeout of an invoice; default: none")

func relay(running context.Context) error {
	host, _ := os.Hostname()
	session, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(os.Getenv("BOOTSTRAP")), kgo.TransactionalID(host),
		kgo.ConsumerGroup("app"), kgo.ConsumeTopics("orders"), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.DefaultProduceTopic("invoices"), kgo.AllowAutoTopicCreation(), kgo.MetadataMaxAge(30*time.Second),
		kgo.RecordDeliveryTimeout(*timeout))
	if err != nil {
		log.Fatal(err)
	}
	defer session.Close()
	for isNew := true; ; isNew = false {
		orders := session.PollFetches(running)
		if running.Err() != nil {
			return nil
		}
		orders.EachError(func(_ string, _ int32, err error) { log.Println("poll:", err) })
		if err := session.Begin(); err != nil {
			if isNew {
				log.Fatal("cannot begin: ", err)
			}
			return err
		}
		var invoices []*kgo.Record
		for _, it := range orders.Records() {
			invoices = append(invoices, kgo.StringRecord(fmt.Sprintf("%d/%d", it.Partition, it.Offset)))
		}
		unsent := session.ProduceSync(context.Background(), invoices...).FirstErr()
		isCommitted, err := session.End(context.Background(), unsent == nil)
		if err != nil {
			return err
		}
		if !isCommitted {
			log.Println("aborted:", unsent)
		}
		time.Sleep(500 * time.Millisecond)
	}
}

func main() {
	flag.Parse()
	running := start()
	retry(func() error { return relay(running) })
}
