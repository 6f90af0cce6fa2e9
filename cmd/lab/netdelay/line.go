package netdelay

import (
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus/consensustest/faultproxy"
)

// A Line releases traffic in ticks. Shorter ones would be more exact, but take CPU time from the nodes.
const (
	ticksPerDelay = 4
	maxTick       = time.Millisecond
)

// Link is the round-trip time between two ids of a faultproxy.Network.
type Link struct {
	A, B uint64
	RTT  time.Duration
}

type way struct{ from, to uint64 }

// Line is a delay line. The proxies hold traffic and note when it arrived, and the Line releases what is old enough.
// Unlike faultproxy.Traffic.Delay, which pauses after every read, that does not cap throughput. The proxies hold at most
// 32 MiB in each direction of a connection; beyond that the sender waits.
//
// A nil Line delays nothing. The methods may be called concurrently.
type Line struct {
	delays  map[way]time.Duration // constant
	clock   *clock
	running sync.WaitGroup
}

// Start delays each direction of the links by half their round-trip time, give or take half a tick. It returns nil if
// no link has a delay. Network.Set and Network.Heal end a delay, so set only what Traffic returns.
func Start(network *faultproxy.Network, between ...Link) (_ *Line, err error) {
	l, tick := &Line{delays: map[way]time.Duration{}}, maxTick
	for _, link := range between {
		if delay := link.RTT / 2; delay > 0 {
			l.delays[way{link.A, link.B}], l.delays[way{link.B, link.A}] = delay, delay
			tick = min(tick, max(delay, minRTT/2)/ticksPerDelay)
		}
	}
	if len(l.delays) == 0 {
		return nil, nil
	}
	if l.clock, err = newClock(tick); err != nil {
		return nil, fmt.Errorf("start the clock that delays traffic: %w", err)
	}
	for on := range l.delays {
		network.Set(on.from, on.to, l.Traffic(on.from, on.to, false))
	}
	l.running.Go(func() {
		for l.clock.wait() {
			now := time.Now().Add(tick / 2) // rounds to the nearest tick, so that the mean is right
			for on, delay := range l.delays {
				network.Release(on.from, on.to, now.Add(-delay), math.MaxInt)
			}
		}
	})
	return l, nil
}

// Traffic returns the state that freezes or restores one direction, and keeps its delay.
func (l *Line) Traffic(from, to uint64, frozen bool) faultproxy.Traffic {
	return faultproxy.Traffic{Frozen: frozen, Held: l != nil && l.delays[way{from, to}] > 0}
}

// Stop ends the release of traffic. Call it when the network is closed.
func (l *Line) Stop() {
	if l != nil {
		l.clock.stop()
		l.running.Wait()
	}
}
