// Handles each order before it marks its offset. After a rebalance or an error it starts a new session.
package main

import (
	"flag"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/IBM/sarama"
)

var commits = flag.Bool("commit", false, "also commit whenever a partition has no more orders waiting")

type handler struct{}

func (handler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (handler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (handler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for {
		select {
		case order, isOpen := <-claim.Messages():
			if !isOpen {
				return nil
			}
			note("handled", fmt.Sprintf("%d/%d", order.Partition, order.Offset))
			session.MarkMessage(order, "")
			if *commits && len(claim.Messages()) == 0 {
				session.Commit()
			}
		case <-session.Context().Done():
			return nil
		}
	}
}

func main() {
	flag.Parse()
	running := start()
	sarama.Logger = log.Default()
	config := sarama.NewConfig()
	config.Version = sarama.V2_8_0_0
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Metadata.RefreshFrequency = 30 * time.Second
	var group sarama.ConsumerGroup
	retry(func() (err error) {
		group, err = sarama.NewConsumerGroup([]string{os.Getenv("BOOTSTRAP")}, "app", config)
		return err
	})
	defer group.Close()
	for running.Err() == nil {
		if err := group.Consume(running, []string{"orders"}, handler{}); err != nil {
			log.Println("starting again:", err)
			time.Sleep(time.Second)
		}
	}
}
