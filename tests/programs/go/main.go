// A correct program with franz-go: it sends 100 numbers, and reads them in a group meanwhile.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// The options for TLS and SASL.
func security() []kgo.Opt {
	folder := os.Getenv("SECURITY")
	if folder == "" {
		return nil
	}
	authority, err := os.ReadFile(folder + "/ca.pem")
	if err != nil {
		log.Fatal(err)
	}
	own, err := tls.LoadX509KeyPair(folder+"/client.crt", folder+"/client.key")
	if err != nil {
		log.Fatal(err)
	}
	config := &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{own}}
	config.RootCAs.AppendCertsFromPEM(authority)
	options := []kgo.Opt{kgo.DialTLSConfig(config)}
	if user := os.Getenv("SASL_USER"); user != "" {
		options = append(options, kgo.SASL(scram.Auth{User: user, Pass: os.Getenv("SASL_PASSWORD")}.AsSha512Mechanism()))
	}
	return options
}

func main() {
	brokers := kgo.SeedBrokers(strings.Split(os.Getenv("BOOTSTRAP"), ",")...)
	group := kgo.ConsumerGroup
	if os.Getenv("SHARES") != "" {
		group = kgo.ShareGroup
	}
	options := append(security(), brokers, kgo.DefaultProduceTopic("numbers"), group("readers"), kgo.ConsumeTopics("numbers"))
	client, err := kgo.NewClient(options...)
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
