// How franz-go authenticates, and how it is refused. ../secured.py describes SECURE and SECURITY.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// In the cluster CREATES, a session lasts two seconds.
const longerThanASession = 2500 * time.Millisecond

var protocol = os.Getenv("SECURE")

func securityFile(name string) []byte {
	return must(os.ReadFile(filepath.Join(os.Getenv("SECURITY"), name)))
}

func password(user string) string {
	return string(regexp.MustCompile("(?m)^" + user + "=(.*)$").FindSubmatch(securityFile("users.properties"))[1])
}

func withTLS(certificates ...tls.Certificate) kgo.Opt {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(securityFile("ca.pem"))
	return kgo.DialTLSConfig(&tls.Config{RootCAs: roots, Certificates: certificates})
}

// The options with which a user connects.
func secured(user string) []kgo.Opt {
	switch protocol {
	case "SSL":
		return []kgo.Opt{withTLS(must(tls.X509KeyPair(securityFile(user+".crt"), securityFile(user+".key"))))}
	case "SASL_SSL":
		return []kgo.Opt{withTLS(), kgo.SASL(scram.Auth{User: user, Pass: password(user)}.AsSha512Mechanism())}
	}
	return nil
}

func passwordMechanisms(password string) []sasl.Mechanism {
	auth := scram.Auth{User: "alice", Pass: password}
	return []sasl.Mechanism{plain.Auth{User: "alice", Pass: password}.AsMechanism(), auth.AsSha256Mechanism(), auth.AsSha512Mechanism()}
}

// A client of CREATES that has only these options for security.
func loggedIn(options ...kgo.Opt) *kgo.Client {
	return must(kgo.NewClient(append(options, kgo.SeedBrokers(os.Getenv("CREATES")), kgo.AllowAutoTopicCreation(), kgo.DisableIdempotentWrite())...))
}

func sendOne(ctx context.Context, client *kgo.Client) error {
	return client.ProduceSync(ctx, &kgo.Record{Topic: name + "-security"}).FirstErr()
}

func once(ctx context.Context, what func(context.Context, *kgo.Client) error, options ...kgo.Opt) error {
	client := loggedIn(options...)
	defer client.Close()
	return what(ctx, client)
}

func ping(ctx context.Context, client *kgo.Client) error {
	return client.Ping(ctx)
}

type disconnects struct{ atomic.Int32 }

func (it *disconnects) OnBrokerDisconnect(kgo.BrokerMetadata, net.Conn) {
	it.Add(1)
}

func triesSecurity() {
	if protocol == "" {
		return
	}
	tries("missing right", func(ctx context.Context) {
		expectError(once(ctx, sendOne, secured("bob")...), kerr.TopicAuthorizationFailed)
	})
	if protocol == "SSL" {
		tries("no certificate", func(ctx context.Context) {
			if err := once(ctx, ping, withTLS()); !strings.Contains(fmt.Sprint(err), "remote error: tls") {
				panic(fmt.Errorf("%v instead of an alert of TLS", err))
			}
		})
		return
	}
	var tokens atomic.Int32
	bearer := oauth.Oauth(func(context.Context) (oauth.Auth, error) {
		tokens.Add(1)
		return oauth.Auth{Token: strings.TrimSpace(string(securityFile("alice.token")))}, nil
	})
	for _, mechanism := range append(passwordMechanisms(password("alice")), bearer) {
		tries(mechanism.Name(), func(ctx context.Context) { check(once(ctx, sendOne, withTLS(), kgo.SASL(mechanism))) })
	}
	tries("wrong password", func(ctx context.Context) {
		for _, mechanism := range passwordMechanisms("wrong") {
			expectError(once(ctx, ping, withTLS(), kgo.SASL(mechanism)), kerr.SaslAuthenticationFailed)
		}
	})
	tries("authenticates again", func(ctx context.Context) {
		var closed disconnects
		client := loggedIn(withTLS(), kgo.SASL(bearer), kgo.WithHooks(&closed))
		defer client.Close()
		check(sendOne(ctx, client))
		for range 2 {
			before := tokens.Load()
			time.Sleep(longerThanASession)
			check(sendOne(ctx, client))
			expect(tokens.Load() > before, true)
		}
		expect(closed.Load(), int32(0))
	})
}
