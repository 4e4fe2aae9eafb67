// Sends payments through a bounded buffer. Each request has a goroutine and a deadline, as in an HTTP server.
package main

import (
	"context"
	"log"
	"os"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func send(client *kgo.Client, request []payment) {
	deadline, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	var records []*kgo.Record
	for _, it := range request {
		records = append(records, kgo.KeyStringRecord(it.account, it.id))
	}
	for _, result := range client.ProduceSync(deadline, records...) {
		if result.Err == nil {
			note("acknowledged", string(result.Record.Value))
		} else {
			log.Println("not sent:", result.Err)
		}
	}
}

func main() {
	running := start()
	client, err := kgo.NewClient(kgo.SeedBrokers(os.Getenv("BOOTSTRAP")), kgo.DefaultProduceTopic("payments"),
		kgo.AllowAutoTopicCreation(), kgo.MaxBufferedRecords(50))
	if err != nil {
		log.Fatal(err)
	}
	var handlers sync.WaitGroup
	serve(running, func(request []payment) { handlers.Go(func() { send(client, request) }) })
	handlers.Wait()
	client.Close()
}
