// Package detector detects a dead replica faster than a timeout can. An election timeout
// must allow for a slow process, but when a process dies, its kernel closes its
// connections and refuses new ones within milliseconds.
//
// The result is a hint, since a firewall can refuse connections too. Use it only to start
// something that is harmless after a false alarm, such as a pre-vote.
package detector

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"

	"github.com/quorate/quorate/consensus/sdk/dnsfallback"
)

const (
	attempts    = 10
	between     = 10 * time.Millisecond // a dying process closes its descriptors one at a time
	dialTimeout = time.Second           // includes any time that this process waits for a CPU
)

// Gone reports whether all addresses refuse connections. Call it when a replica's last
// connection closes. It returns false after about 100 ms if an address keeps accepting,
// and immediately on an inconclusive error, such as a timeout, or if there are no
// addresses.
func Gone(ctx context.Context, addresses ...string) bool {
	dial := dnsfallback.Limited(dialTimeout)
	for _, address := range addresses {
		if !refused(ctx, func() (net.Conn, error) { return dial(ctx, "tcp", address) }) {
			return false
		}
	}
	return len(addresses) > 0
}

func refused(ctx context.Context, dial func() (net.Conn, error)) bool {
	for n := 0; ; n++ {
		switch conn, err := dial(); {
		case err == nil:
			_ = conn.Close() // no data was sent
		case errors.Is(err, syscall.ECONNRESET): // the listener closed with this connection in its backlog
		default:
			return errors.Is(err, syscall.ECONNREFUSED)
		}
		if n == attempts {
			return false
		}
		select {
		case <-time.After(between):
		case <-ctx.Done():
			return false
		}
	}
}

// Turn returns how long a voter should wait before campaigning after the leader has died.
// Voters take turns by id to avoid a split vote. Even the first waits, so that the others
// can notice. step is roughly the duration of an election; voters may include gone.
func Turn(self, gone uint64, voters []uint64, step time.Duration) time.Duration {
	rank := 0
	for _, id := range voters {
		if id < self && id != gone {
			rank++
		}
	}
	return step/2 + time.Duration(rank)*step
}
