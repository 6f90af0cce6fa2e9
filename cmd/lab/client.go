package lab

import (
	"net/http"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Login is how the methods of a Cluster and its nodes authenticate. The zero value suits a cluster without security.
type Login struct {
	Kafka []kgo.Opt
	Admin http.RoundTripper // receives requests with the scheme http
	Env   []string          // for commands
}

// Client returns a Kafka client that bootstraps from the given addresses.
func Client(bootstrap ...string) (*kgo.Client, error) { return ClientWith(nil, bootstrap...) }

// Connect is like Client, with the cluster's Login.
func (c *Cluster) Connect(bootstrap ...string) (*kgo.Client, error) {
	return ClientWith(c.Login.Kafka, bootstrap...)
}

// ClientWith is like Client, with further options.
func ClientWith(options []kgo.Opt, bootstrap ...string) (*kgo.Client, error) {
	return NewClient(options,
		kgo.SeedBrokers(bootstrap...),
		kgo.AlwaysRetryEOF(), // a killed broker may hang up on the first request
		kgo.MetadataMinAge(10*time.Millisecond),
		kgo.RetryTimeout(20*time.Second),
	)
}

// NewClient returns a Kafka client whose options override the defaults.
func NewClient(options []kgo.Opt, defaults ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(slices.Concat(defaults, options)...)
}
