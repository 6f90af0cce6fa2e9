//go:build integration

package cluster

import (
	"context"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/quorate/quorate/cmd/lab"
)

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// application says how the clients of a workload reach their cluster, and how busy they are.
type application struct {
	bootstrap []string
	dial      dialFunc
	sasl      []sasl.Mechanism
	pace      time.Duration // between two rounds of a producer
}

// anonymous returns a busy application for a cluster without security.
func anonymous(c *lab.Cluster) application {
	return application{bootstrap: c.Bootstrap(), dial: (&net.Dialer{Timeout: 5 * time.Second}).DialContext, pace: 50 * time.Millisecond}
}

func (a application) login() []kgo.Opt { return []kgo.Opt{kgo.Dialer(a.dial), kgo.SASL(a.sasl...)} }
