// A consumer with four workers, and three races. The argument `fixed` removes them.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

type pool struct {
	fixed                      bool
	lock                       sync.Mutex
	latest, welcomed, counters sync.Map
	journal                    *os.File
}

func (p *pool) handle(order int) {
	customer := order / 2
	if p.fixed {
		p.lock.Lock()
		defer p.lock.Unlock()
	}
	if last, found := p.latest.Load(customer); !p.fixed || !found || order > last.(int) {
		p.latest.Store(customer, order)
		fmt.Fprintln(p.journal, "latest", customer, order, ".")
	}
	if _, found := p.welcomed.Load(customer); !found {
		fmt.Fprintln(p.journal, "welcome", customer, ".")
		p.welcomed.Store(customer, true)
	}
	invoice, _ := p.counters.LoadOrStore("invoices", 1)
	p.counters.Store("invoices", invoice.(int)+1)
	fmt.Fprintln(p.journal, "invoice", invoice, ".")
}

func main() {
	journal, err := os.CreateTemp(".", "journal-")
	if err != nil {
		log.Fatal(err)
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(os.Getenv("BOOTSTRAP")), kgo.ConsumerGroup("pool"), kgo.ConsumeTopics("orders"))
	if err != nil {
		log.Fatal(err)
	}
	workers := pool{fixed: slices.Contains(os.Args, "fixed"), journal: journal}
	queue := make(chan int, 1000)
	for range 4 {
		go func() {
			for order := range queue {
				workers.handle(order)
			}
		}()
	}
	for orders := 0; ; {
		for range client.PollFetches(context.Background()).NumRecords() {
			queue <- orders
			orders++
		}
	}
}
