// Package source reads another cluster through Kafka's protocol. It sends only requests that change nothing there.
package source

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// DefaultRefresh is the default of Config.Refresh.
const DefaultRefresh = 5 * time.Second

// Config is a source in a node's config file.
type Config struct {
	// Refresh is how often topics, settings, offsets and ACLs are read.
	Refresh time.Duration
	// Connect returns a new Conn, without waiting for the source.
	Connect func() (Conn, error)
}

// AnyBroker makes a Conn route a request as a client would.
const AnyBroker int32 = -1

// Conn carries requests to a source's brokers, and chooses their versions. It is safe for concurrent use.
type Conn interface {
	// Request sends req to a broker. If the request is split among several, it may return a partial response with an error.
	Request(ctx context.Context, broker int32, req kmsg.Request) (kmsg.Response, error)
	Close()
}

// maxResponseBytes leaves room for the largest batch that a log takes.
const maxResponseBytes = 128 << 20

// Dial returns a Conn to a cluster. opts give its addresses, and the TLS and SASL settings.
func Dial(opts ...kgo.Opt) (Conn, error) {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(int16(kmsg.OffsetFetch), 9) // later versions identify topics only by id
	var oldest kversion.Versions
	oldest.SetMaxKeyVersion(int16(kmsg.Metadata), 4) // earlier versions create the requested topics
	client, err := kgo.NewClient(append([]kgo.Opt{
		kgo.ClientID("quorate-mirror"), kgo.MinVersions(&oldest), kgo.MaxVersions(versions), kgo.BrokerMaxReadBytes(maxResponseBytes),
		kgo.DisableClientMetrics(), kgo.RequestRetries(3), kgo.RetryTimeout(5 * time.Second),
	}, opts...)...)
	if err != nil {
		return nil, err
	}
	return kafkaConn{client}, nil
}

type kafkaConn struct{ *kgo.Client }

func (c kafkaConn) Request(ctx context.Context, broker int32, req kmsg.Request) (kmsg.Response, error) {
	if broker == AnyBroker {
		return c.Client.Request(ctx, req)
	}
	return c.Broker(int(broker)).Request(ctx, req)
}
