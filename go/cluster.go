// Package kafkatrial gives a test a whole Kafka cluster: served on real sockets, or simulated with your program inside.
//
// It starts kafka-trial or trial from the PATH. The variable TRIAL names another program.
package kafkatrial

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

const unusedFault = "injected fault never hit a request: "

// Options describe a cluster. The zero value is three brokers and three controllers on free ports.
type Options struct {
	Scenario       string         // a file with brokers, settings and topics
	Topics         map[string]int // the partitions of each topic
	Brokers        int
	Config         map[string]any // lines of server.properties
	Secure         string         // SASL_SSL, SSL, SASL_PLAINTEXT or a file
	SchemaRegistry bool
	Set            map[string]any // any value of the scenario, such as topology.controllers
	Args           []string       // more options for trial serve
}

func (o Options) words() ([]string, error) {
	words := []string{"serve", "--for-tests"}
	if o.Brokers != 0 {
		words = append(words, fmt.Sprint("--set=topology.brokers=", o.Brokers))
	}
	for _, key := range slices.Sorted(maps.Keys(o.Config)) {
		words = append(words, fmt.Sprintf("--config=%s=%v", key, o.Config[key]))
	}
	if o.Secure != "" {
		words = append(words, "--secure="+o.Secure)
	}
	if o.SchemaRegistry {
		words = append(words, "--schema-registry")
	}
	set, err := changes(o.Set)
	words = slices.Concat(words, set, o.Args)
	if o.Scenario != "" {
		words = append(words, "--", o.Scenario)
	}
	return words, err
}

// Cluster is a cluster while one test uses it. A command that is rejected ends the test, as t.Fatal does. Other
// goroutines than the test's call [Server.Do].
//
// A node is named as broker-1, or by its role, as leader:orders-0, coordinator:billing or controller:active.
type Cluster struct {
	*Server
	t testing.TB
}

// Start gives the test a new cluster, which ends with it.
func Start(t testing.TB, options Options) *Cluster {
	t.Helper()
	server, err := Serve(options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		t.Helper()
		server.Close()
		report(t, server.Notes())
	})
	return &Cluster{server, t}
}

// Use lends a shared cluster to a test. It keeps its records, and settles when the test ends.
func (s *Server) Use(t testing.TB) *Cluster {
	t.Helper()
	earlier := len(s.Notes())
	t.Cleanup(func() {
		t.Helper()
		if _, err := s.Do("settle"); err != nil {
			t.Error(err)
		}
		report(t, s.Notes()[earlier:])
	})
	return &Cluster{s, t}
}

// report logs the notes. Go hides the log of a test that passes, so a fault without a hit is an error.
func report(t testing.TB, notes []string) {
	t.Helper()
	for _, note := range notes {
		if strings.HasPrefix(note, unusedFault) {
			t.Error("kafka:", note)
		} else {
			t.Log("kafka:", note)
		}
	}
}
