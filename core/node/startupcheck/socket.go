package startupcheck

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"

	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/sleep"
)

// Socket is an address that the node will bind, with the key that configures it.
type Socket struct {
	Key, Bind string
	// Patience is how long to wait for an address that is in use.
	Patience time.Duration
}

// Check returns why the address cannot be bound, and what to do.
func (s Socket) Check(ctx context.Context, cfg configs.Config) error {
	if err := s.try(ctx); err != nil {
		return s.Explain(err, cfg.Origins[s.Key])
	}
	return nil
}

// try binds and releases the address. If it is in use, try retries until patience runs out.
func (s Socket) try(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.Patience)
	defer cancel()
	for {
		l, err := net.Listen("tcp", s.Bind)
		if err == nil {
			return l.Close()
		}
		if !errors.Is(err, syscall.EADDRINUSE) {
			return err
		}
		if !sleep.For(ctx, 50*time.Millisecond) {
			return err
		}
	}
}

// Explain says why the address, which was configured at a place, could not be bound, and what to do.
func (s Socket) Explain(err error, at configs.Origin) error {
	setting := fmt.Sprintf("%s (%s)", s.Key, at)
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("%s is in use by another process: stop that process, or set %s to another address", s.Bind, setting)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("%s is not an address of this machine: correct %s", s.Bind, setting)
	case errors.Is(err, syscall.EACCES):
		return fmt.Errorf("this user may not bind %s: use a port from 1024 in %s, or grant CAP_NET_BIND_SERVICE", s.Bind, setting)
	default:
		return fmt.Errorf("%s cannot be bound: %s; correct %s", s.Bind, bindReason(err), setting)
	}
}

// bindReason returns the cause of a failed bind, without the operation and the address.
func bindReason(err error) string {
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno.Error()
	}
	if dns, ok := errors.AsType[*net.DNSError](err); ok {
		return "no address for " + dns.Name
	}
	return err.Error()
}
