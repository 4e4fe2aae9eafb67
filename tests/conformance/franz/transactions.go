// Transactions: each feature has a topic of its own.
package main

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

func created(ctx context.Context, feature string) string {
	topic := name + "-" + feature
	create(ctx, topic, 3)
	return topic
}

func transactional(id string) *kgo.Client {
	return connected(kgo.TransactionalID(id))
}

// Sends records in a new transaction.
func begin(ctx context.Context, producer *kgo.Client, all []*kgo.Record) {
	check(producer.BeginTransaction())
	check(producer.ProduceSync(ctx, all...).FirstErr())
}

// The values of a topic, partition by partition, up to the end that the isolation level shows.
func readAll(ctx context.Context, topic string, level kgo.IsolationLevel) []string {
	list := admin.ListCommittedOffsets
	if level == kgo.ReadUncommitted() {
		list = admin.ListEndOffsets
	}
	var ends kadm.ListedOffsets
	var err error
	// The client may still have the metadata from before a broker's return.
	until(ctx, "every partition has a leader", func() bool {
		if ends, err = list(ctx, topic); err == nil {
			err = ends.Error()
		}
		return err == nil || !strings.Contains(err.Error(), kerr.LeaderNotAvailable.Message)
	})
	check(err)
	from, waits := map[int32]kgo.Offset{}, map[int32]int64{}
	for partition, end := range ends[topic] {
		if end.Offset > 0 {
			from[partition], waits[partition] = kgo.NewOffset().AtStart(), end.Offset
		}
	}
	if len(from) == 0 {
		return nil
	}
	// Markers are kept, to see where a partition ends.
	it := connected(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: from}), kgo.FetchIsolationLevel(level), kgo.KeepControlRecords())
	defer it.Close()
	var all []*kgo.Record
	for len(waits) > 0 {
		fetches := it.PollFetches(ctx)
		check(fetches.Err())
		for _, record := range fetches.Records() {
			if !record.Attrs.IsControl() {
				all = append(all, record)
			}
			if record.Offset+1 >= waits[record.Partition] {
				delete(waits, record.Partition)
			}
		}
	}
	slices.SortFunc(all, func(a, b *kgo.Record) int {
		return int(a.Partition-b.Partition)*1_000_000 + int(a.Offset-b.Offset)
	})
	return texts(all)
}

func committedValues(ctx context.Context, topic string) []string {
	return readAll(ctx, topic, kgo.ReadCommitted())
}

func transactionsCommit(ctx context.Context) {
	topic := created(ctx, "produced")
	producer := transactional(topic)
	defer producer.Close()
	var wanted []string
	for _, round := range []string{"a ", "b ", "c "} {
		begin(ctx, producer, slices.Concat(records(topic, 0, many(round, 5)), records(topic, 1, many(round, 5))))
		check(producer.EndTransaction(ctx, kgo.TryCommit))
		wanted = append(wanted, many(round, 5)...)
	}
	begin(ctx, producer, records(topic, 2, many("open ", 5)))
	expect(committedValues(ctx, topic), slices.Concat(wanted, wanted))
	check(producer.EndTransaction(ctx, kgo.TryAbort))
}

func transactionsAbort(ctx context.Context) {
	topic := created(ctx, "aborted")
	producer := transactional(topic)
	defer producer.Close()
	for text, commit := range map[string]kgo.TransactionEndTry{"kept ": kgo.TryCommit, "gone ": kgo.TryAbort} {
		begin(ctx, producer, records(topic, 0, many(text, 5)))
		check(producer.EndTransaction(ctx, commit))
	}
	begin(ctx, producer, records(topic, 1, many("open ", 5)))
	expect(committedValues(ctx, topic), many("kept ", 5))
	expect(len(readAll(ctx, topic, kgo.ReadUncommitted())), 15)
	check(producer.EndTransaction(ctx, kgo.TryAbort))
}

func isolates(ctx context.Context) {
	topic := created(ctx, "isolated")
	producer := transactional(topic)
	defer producer.Close()
	begin(ctx, producer, records(topic, 0, many("open ", 5)))
	// What comes later waits, too: a partition is read in order.
	check(send(ctx, records(topic, 0, many("later ", 5))))
	both := slices.Concat(many("open ", 5), many("later ", 5))
	expect(committedValues(ctx, topic), []string(nil))
	expect(readAll(ctx, topic, kgo.ReadUncommitted()), both)
	check(producer.EndTransaction(ctx, kgo.TryCommit))
	begin(ctx, producer, records(topic, 1, many("open ", 5)))
	expect(committedValues(ctx, topic), both)
	check(producer.EndTransaction(ctx, kgo.TryAbort))
}

func fences(ctx context.Context) {
	topic := created(ctx, "fenced")
	zombie := transactional(topic)
	defer zombie.Close()
	begin(ctx, zombie, records(topic, 0, many("zombie ", 5)))
	producer := transactional(topic)
	defer producer.Close()
	begin(ctx, producer, records(topic, 0, many("successor ", 5)))
	if err := zombie.EndTransaction(ctx, kgo.TryCommit); !errors.Is(err, kerr.InvalidProducerEpoch) {
		expectError(err, kerr.ProducerFenced)
	}
	check(producer.EndTransaction(ctx, kgo.TryCommit))
	begin(ctx, producer, records(topic, 1, many("open ", 5)))
	expect(committedValues(ctx, topic), many("successor ", 5))
	check(producer.EndTransaction(ctx, kgo.TryAbort))
}

func offsetsInTransaction(ctx context.Context) {
	from, to, group := created(ctx, "input"), created(ctx, "output"), "processor "+name
	check(send(ctx, records(from, 0, ninety)))
	for _, commit := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		session := must(kgo.NewGroupTransactSession(append(secured("alice"),
			kgo.SeedBrokers(bootstrap...), kgo.TransactionalID(to), kgo.ConsumerGroup(group), kgo.ConsumeTopics(from),
			kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.AlwaysRetryEOF(),
			kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.RequireStableFetchOffsets(),
		)...))
		check(session.Begin())
		for count := 0; count < 90; {
			fetches := session.PollFetches(ctx)
			check(fetches.Err())
			read := texts(fetches.Records())
			check(session.ProduceSync(ctx, records(to, 0, read)...).FirstErr())
			count += len(read)
		}
		expect(committed(ctx, group), map[int32]int64{})
		done, err := session.End(ctx, commit)
		check(err)
		expect(done, commit == kgo.TryCommit)
		session.Close()
	}
	until(ctx, "the offsets are committed", func() bool { return committed(ctx, group)[0] == 90 })
	until(ctx, "the records are committed", func() bool { return slices.Equal(committedValues(ctx, to), ninety) })
}

func node(what string, broker int32) {
	check(exec.Command(filepath.Join(os.Getenv("HERE"), "node"), what, "broker-"+strconv.Itoa(int(broker))).Run())
}

// The coordinator dies once the outcome is decided, and before the marker is written: the only broker with the partition
// is paused.
func transactionCoordinatorDies(ctx context.Context) {
	topic := name + "-prepared"
	must(admin.CreateTopic(ctx, 3, 1, nil, topic))
	producer := transactional(topic)
	defer producer.Close()
	asked := must(exec.Command("python3", filepath.Join(os.Getenv("HERE"), "asking.py"), "transactions", topic).Output())
	coordinator := int32(must(strconv.Atoi(strings.TrimSpace(string(asked)))))
	leader, partition := int32(-1), int32(-1)
	until(ctx, "a leader besides the coordinator", func() bool {
		for _, it := range must(admin.ListTopics(ctx, topic))[topic].Partitions {
			if it.Leader >= 0 && it.Leader != coordinator {
				leader, partition = it.Leader, it.Partition
			}
		}
		return leader >= 0
	})
	begin(ctx, producer, records(topic, partition, many("prepared ", 5)))
	node("pause", leader)
	check(producer.EndTransaction(ctx, kgo.TryCommit))
	killed := kill(coordinator)
	node("resume", leader)
	begin(ctx, producer, records(topic, partition, many("next ", 5)))
	killed(ctx)
	expect(committedValues(ctx, topic), many("prepared ", 5))
	check(producer.EndTransaction(ctx, kgo.TryAbort))
}
