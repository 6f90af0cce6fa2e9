package verifiableload

import (
	"context"
	"errors"
	"net"
	"os"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// reconnectBackoff is how long to wait before redialling a broker after a request to it timed out.
const reconnectBackoff = 500 * time.Millisecond

// dialer backs off from silent brokers. A frozen broker still accepts connections, so every request
// queued for it would otherwise reconnect and time out in turn, long after the cluster has failed over.
type dialer struct {
	mu       sync.Mutex
	timedOut map[string]time.Time // by address
}

func newDialer() *dialer { return &dialer{timedOut: map[string]time.Time{}} }

// OnBrokerRead implements kgo.HookBrokerRead.
func (d *dialer) OnBrokerRead(broker kgo.BrokerMetadata, _ int16, _ int, _, _ time.Duration, err error) {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.timedOut[net.JoinHostPort(broker.Host, strconv.Itoa(int(broker.Port)))] = time.Now()
	}
}

func (d *dialer) dial(ctx context.Context, network, address string) (net.Conn, error) {
	d.mu.Lock()
	last := d.timedOut[address]
	d.mu.Unlock()
	if time.Since(last) < reconnectBackoff {
		// The client retries this error, as it does for a dead broker.
		return nil, &net.OpError{Op: "dial", Net: network, Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	}
	return (&net.Dialer{Timeout: time.Second}).DialContext(ctx, network, address)
}
