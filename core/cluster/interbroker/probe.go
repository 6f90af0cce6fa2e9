package interbroker

import (
	"context"
	"errors"
	"net"
	"syscall"

	"github.com/quorate/quorate/consensus/sdk/dnsfallback"
)

// ProbeResult is the outcome of a Probe.
type ProbeResult int

// The results of a probe.
const (
	Unclear ProbeResult = iota // no answer in time, or no address: the broker may be alive
	Alive                      // something accepted the connection
	Refused                    // the host is up but nothing listens: the process is gone
)

// String returns the result in lower case.
func (r ProbeResult) String() string {
	switch r {
	case Alive:
		return "alive"
	case Refused:
		return "refused"
	default:
		return "unclear"
	}
}

// Probe dials a broker and hangs up. It waits until ctx ends, and at most DialTimeout for each of
// the broker's addresses once it is resolved. The result is Refused only if every address refuses.
func (p *Pool) Probe(ctx context.Context, broker int32) ProbeResult {
	result := Unclear
	for n, address := range p.resolve(broker) {
		switch found := p.probe(ctx, broker, address); {
		case found == Alive:
			return Alive
		case n == 0 || found != Refused:
			result = found
		}
	}
	return result
}

func (p *Pool) probe(ctx context.Context, broker int32, address string) ProbeResult {
	socket, err := dnsfallback.Within(ctx, p.cfg.DialTimeout, func(ctx context.Context) (net.Conn, error) { return p.cfg.Dial(ctx, address) })
	if errors.Is(err, syscall.ECONNREFUSED) {
		return Refused
	}
	if err != nil {
		return Unclear
	}
	if err := socket.Close(); err != nil {
		p.log.Debug("probe connection did not close cleanly", "broker", broker, "error", err)
	}
	return Alive
}
