package membership

import (
	"context"
	"log/slog"
	"net"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// RegisteredAddress looks up the cluster listener under which n is registered. It asks the brokers at the given addresses
// in parallel, and returns the first listener that one reports, or "". The request changes nothing on a broker of any version.
func RegisteredAddress(ctx context.Context, n Node, asked []string) string {
	var calls sync.WaitGroup
	defer calls.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan string, len(asked))
	for _, address := range asked {
		calls.Go(func() { answers <- askRegisteredAddress(ctx, n, address) })
	}
	for range asked {
		if registered := <-answers; registered != "" {
			return registered
		}
	}
	return ""
}

func askRegisteredAddress(ctx context.Context, n Node, asked string) string {
	n.Peers = map[int32]string{0: asked}
	j := newJoiner(n, slog.New(slog.DiscardHandler))
	defer j.pool.Close()
	cluster, err := j.describe(ctx, 0)
	if err != nil || cluster.ClusterID != n.ClusterID {
		return ""
	}
	return listenerOf(cluster.Brokers, n.BrokerID)
}

func listenerOf(brokers []kmsg.DescribeClusterResponseBroker, id int32) string {
	for _, b := range brokers {
		if b.NodeID == id && b.Host != "" {
			return net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
		}
	}
	return ""
}
