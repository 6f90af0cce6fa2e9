// Package dnsfallback opens TCP connections, so that a slow or dead name server costs at most its own delay.
//
// Every dial asks the name server, because a host may have moved. If the answer is late or the server fails, the dial
// uses the last good addresses of the name, which the process remembers. A look-up continues when its caller stops
// waiting, so the next attempt benefits from it. [Within] keeps look-ups out of a dial's time limit.
//
// All functions are safe for concurrent use.
package dnsfallback

import (
	"context"
	"net"
	"net/netip"
	"time"
)

// stagger is how long one address of a name is tried before the next is tried too, as in net.Dialer.
const stagger = 300 * time.Millisecond

// Dial connects to a TCP address, whose host may be a name.
func Dial(ctx context.Context, address string) (net.Conn, error) {
	name, port, ok := splitName(address)
	if !ok {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}
	resolve := Lookup
	if a, ok := ctx.Value(attemptKey{}).(*attempt); ok {
		resolve = a.lookup
	}
	hosts, err := resolve(ctx, name)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	return dialAny(ctx, hosts, port)
}

// splitName splits an address, and reports whether its host has to be looked up.
func splitName(address string) (name, port string, ok bool) {
	name, port, err := net.SplitHostPort(address)
	return name, port, err == nil && isName(name)
}

func isName(host string) bool {
	_, err := netip.ParseAddr(host)
	return host != "" && err != nil
}

// dialAny returns the first connection to one of the hosts, or else the error of the first host.
func dialAny(ctx context.Context, hosts []string, port string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	conns, failed, over := make(chan net.Conn), make(chan struct{}, len(hosts)), make(chan struct{})
	defer close(over)
	errs := make([]error, len(hosts))
	try := func(i int) {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(hosts[i], port))
		if err != nil {
			errs[i] = err
			failed <- struct{}{}
			return
		}
		select {
		case conns <- conn:
		case <-over:
			_ = conn.Close() // another host was faster
		}
	}
	for started, failures := 0, 0; failures < len(hosts); {
		var next <-chan time.Time
		if started < len(hosts) {
			go try(started)
			started++
			next = time.After(stagger)
		}
		select {
		case conn := <-conns:
			return conn, nil
		case <-failed:
			failures++
		case <-next:
		}
	}
	return nil, errs[0]
}

// Within calls connect with a context that ends after limit. If connect passes that context and a name to [Dial], the
// look-up does not count against the limit: Dial fails at once, and connect is called again when the name has been
// resolved. So connect must dial one address, and do nothing before it that cannot be repeated.
func Within(ctx context.Context, limit time.Duration, connect func(context.Context) (net.Conn, error)) (net.Conn, error) {
	a := new(attempt)
	try := func() (net.Conn, error) {
		ctx, cancel := context.WithTimeout(context.WithValue(ctx, attemptKey{}, a), limit)
		defer cancel()
		return connect(ctx)
	}
	conn, err := try()
	if err == nil || a.name == "" {
		return conn, err
	}
	a.hosts, a.err = Lookup(ctx, a.name)
	return try() // even after a failure, which connect reports in its own words
}

// Limited returns a dial function for an HTTP or Kafka client. It is [Dial] [Within] a limit.
func Limited(limit time.Duration) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, _, address string) (net.Conn, error) {
		return Within(ctx, limit, func(ctx context.Context) (net.Conn, error) { return Dial(ctx, address) })
	}
}

type attemptKey struct{}

// An attempt passes a name from Dial to Within, and the result of its look-up back.
type attempt struct {
	name  string
	hosts []string
	err   error
}

func (a *attempt) lookup(ctx context.Context, name string) ([]string, error) {
	switch a.name {
	case "":
		a.name = name
		return nil, unanswered(name, nil)
	case name:
		return a.hosts, a.err
	}
	return Lookup(ctx, name)
}
