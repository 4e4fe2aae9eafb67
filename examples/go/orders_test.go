// Is every order stored once, although the leader of its partition dies? See docs/getting-started/tests.md.
package orders

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"kafkatrial"
)

func TestOrdersSurviveADeadLeader(t *testing.T) {
	kafka := kafkatrial.Start(t, kafkatrial.Options{Topics: map[string]int{"orders": 1}, Secure: "SASL_SSL"})
	alice := kafka.Credentials("alice")
	client, err := kgo.NewClient(
		kgo.SeedBrokers(kafka.Brokers...),
		kgo.DialTLSConfig(alice.TLS),
		kgo.SASL(plain.Auth{User: alice.Username, Pass: alice.Password}.AsMechanism()),
		kgo.DefaultProduceTopic("orders"),
	)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	send := func(order string, offset int64) {
		if record, err := client.ProduceSync(t.Context(), kgo.StringRecord(order)).First(); err != nil || record.Offset != offset {
			t.Fatal(order, record.Offset, err)
		}
	}
	send("before", 0)
	kafka.Crash("leader:orders-0")
	send("after", 1)
}
