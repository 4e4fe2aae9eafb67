// The users of a secure cluster, read from the files that trial serve has made.

package kafkatrial

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Credentials are what a client needs to connect as one user. What the listener does not ask for is empty.
type Credentials struct {
	Mechanism, Username, Password string
	Token                         string            // for OAUTHBEARER
	TLS                           *tls.Config       // the authority, and the user's certificate
	Config                        map[string]string // all settings for confluent-kafka-go
}

// Credentials returns a user of a secure cluster: admin is a super user, alice may use all topics and groups, bob none.
func (c *Cluster) Credentials(user string) Credentials {
	c.t.Helper()
	credentials, err := c.Server.Credentials(user)
	if err != nil {
		c.t.Fatal(err)
	}
	return credentials
}

// Credentials is [Cluster.Credentials] outside a test.
func (s *Server) Credentials(user string) (it Credentials, err error) {
	if len(s.users) == 0 {
		return it, errors.New(`the cluster has made no users: start it with Secure: "SASL_SSL"`)
	}
	if !slices.Contains(s.users, user) {
		return it, fmt.Errorf("no user %q: there are %s", user, strings.Join(s.users, ", "))
	}
	settings, err := os.ReadFile(filepath.Join(s.SecurityFolder, user+".conf"))
	if err != nil {
		return it, err
	}
	token, err := os.ReadFile(filepath.Join(s.SecurityFolder, user+".token"))
	if err != nil {
		return it, err
	}
	it.Config = map[string]string{"bootstrap.servers": s.Bootstrap}
	for line := range strings.SplitSeq(string(settings), "\n") {
		if key, value, found := strings.Cut(line, "="); found {
			it.Config[key] = value
		}
	}
	it.Mechanism, it.Username, it.Password = it.Config["sasl.mechanism"], user, it.Config["sasl.password"]
	it.Token = strings.TrimSpace(string(token))
	if it.Config["ssl.ca.location"] != "" {
		it.TLS, err = tlsConfig(it.Config)
	}
	return it, err
}

func tlsConfig(settings map[string]string) (*tls.Config, error) {
	authority, err := os.ReadFile(settings["ssl.ca.location"])
	if err != nil {
		return nil, err
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(authority)
	if file := settings["ssl.certificate.location"]; file != "" {
		own, err := tls.LoadX509KeyPair(file, settings["ssl.key.location"])
		if err != nil {
			return nil, err
		}
		config.Certificates = []tls.Certificate{own}
	}
	return config, nil
}
