// A method for each command of trial serve.

package kafkatrial

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

// All, as Fault.Times, hits every request until [Cluster.Clear].
const All = -1

// Fault says which requests [Cluster.Next] hits, and what their clients get.
type Fault struct {
	Error string        // by Kafka's name: NOT_LEADER_OR_FOLLOWER
	Close bool          // the connection is closed
	Delay time.Duration // the response comes this much later
	After bool          // the broker carries the request out first
	Times int           // 1 unless given

	// Only requests that match all of these which are given.
	Topic, Group, Client, Broker string
	Partition                    *int
}

// CreateTopic creates a topic with three replicas, or one on each broker. Settings are written as replication=2 or
// retention.ms=1000.
func (c *Cluster) CreateTopic(name string, partitions int, settings ...string) {
	c.t.Helper()
	c.must("topic", append([]string{name, fmt.Sprint("partitions=", partitions)}, settings...)...)
}

// Topics returns the names of all topics but Kafka's own.
func (c *Cluster) Topics() []string {
	c.t.Helper()
	return strings.Fields(c.must("topics"))
}

// Who returns the nodes that have these roles now.
func (c *Cluster) Who(roles ...string) []string {
	c.t.Helper()
	return strings.Fields(c.must("who", roles...))
}

// Crash kills nodes, like kill -9, and returns their names.
func (c *Cluster) Crash(nodes ...string) []string {
	c.t.Helper()
	return c.each("crash", nodes)
}

// Shutdown starts a controlled shutdown of nodes, and returns their names.
func (c *Cluster) Shutdown(nodes ...string) []string {
	c.t.Helper()
	return c.each("shutdown", nodes)
}

// Restart starts nodes that are down. Settle waits until they have caught up.
func (c *Cluster) Restart(nodes ...string) {
	c.t.Helper()
	c.must("restart", nodes...)
}

// Pause freezes nodes, and returns their names.
func (c *Cluster) Pause(nodes ...string) []string {
	c.t.Helper()
	return c.each("pause", nodes)
}

// Resume lets frozen nodes go on.
func (c *Cluster) Resume(nodes ...string) {
	c.t.Helper()
	c.must("resume", nodes...)
}

// Cut breaks the links between two sides, or between one and all others. A side is nodes with commas between them,
// brokers, controllers or clients.
func (c *Cluster) Cut(sides ...string) {
	c.t.Helper()
	c.must("cut", sides...)
}

// CutOneWay breaks only the direction from one side to the other.
func (c *Cluster) CutOneWay(from, to string) {
	c.t.Helper()
	c.must("cut", from, ">", to)
}

// Delay delays the messages between two sides.
func (c *Cluster) Delay(one, other string, by time.Duration) {
	c.t.Helper()
	c.must("delay", one, other, span(by))
}

// Reset closes the connections between two sides.
func (c *Cluster) Reset(one, other string) {
	c.t.Helper()
	c.must("reset", one, other)
}

// SlowDisk lets every disk operation of a node take this much longer.
func (c *Cluster) SlowDisk(node string, by time.Duration) {
	c.t.Helper()
	c.must("slow_disk", node, span(by))
}

// Next changes the responses to the next requests of an API, such as Produce. A fault that ends without a hit fails
// the test.
func (c *Cluster) Next(api string, fault Fault) {
	c.t.Helper()
	c.must(fault.line(api))
}

// Pending tells what Next has asked for, and how many requests it has hit.
func (c *Cluster) Pending() string {
	c.t.Helper()
	return c.must("pending")
}

// Clear ends what Next has asked for.
func (c *Cluster) Clear() {
	c.t.Helper()
	c.must("clear")
}

// Heal ends all faults of links, disks and requests, and resumes frozen nodes.
func (c *Cluster) Heal() {
	c.t.Helper()
	c.must("heal")
}

// Settle heals, starts the nodes that are down, and waits until all replicas are in sync.
func (c *Cluster) Settle() {
	c.t.Helper()
	c.must("settle")
}

// Status returns the state of nodes and partitions, as text for people.
func (c *Cluster) Status() string {
	c.t.Helper()
	return c.must("status")
}

func (c *Cluster) must(command string, words ...string) string {
	c.t.Helper()
	text, err := c.say(command, words...)
	if err != nil {
		c.t.Fatal(err)
	}
	return text
}

func (c *Cluster) each(command string, nodes []string) (names []string) {
	c.t.Helper()
	if len(nodes) > 0 {
		names = c.Who(nodes...)
	}
	c.must(command, names...)
	return names
}

func (f Fault) line(api string) string {
	line := fmt.Sprintf("next %d %s", cmp.Or(f.Times, 1), api)
	if f.Times == All {
		line = "next all " + api
	}
	add := func(given bool, word string) {
		if given {
			line += " " + word
		}
	}
	add(f.Error != "", f.Error)
	add(f.Close, "close")
	add(f.Delay != 0, span(f.Delay))
	add(f.After, "after")
	add(f.Broker != "", "broker="+f.Broker)
	add(f.Topic != "", `topic="`+f.Topic+`"`)
	add(f.Group != "", `group="`+f.Group+`"`)
	add(f.Client != "", `client="`+f.Client+`"`)
	if f.Partition != nil {
		line += fmt.Sprint(" partition=", *f.Partition)
	}
	return line
}

func span(duration time.Duration) string {
	return fmt.Sprint(duration.Microseconds(), "us")
}
