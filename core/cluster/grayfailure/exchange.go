package grayfailure

import (
	"context"
	"slices"
	"strings"
	"time"
)

// ExchangeCall is the name of the call in which two brokers exchange their reports. Monitor.Answer answers it.
const ExchangeCall = "vitals.exchange"

const (
	// lane keeps exchanges from waiting behind other requests, or delaying them.
	lane = "vitals"
	// paddingBytes exceeds a jumbo frame, so that a padded exchange needs packets of the full size.
	paddingBytes = 9 << 10
	// padEvery is how often an idle broker pads an exchange on a good link.
	padEvery = 10
	// maxNeighbours bounds the peers that a broker tests, besides the sidelined ones, and the controller or the voters.
	maxNeighbours = 6
)

var padding = strings.Repeat(".", paddingBytes)

// Exchange is both the request and the response of ExchangeCall. A padded request gets a padded response.
type Exchange struct {
	Report  Report `json:"report"`
	Padding string `json:"padding,omitempty"`
}

// Answer answers ExchangeCall.
func (m *Monitor) Answer(_ context.Context, in Exchange) (Exchange, error) {
	m.hear(in.Report)
	out := Exchange{Report: m.report(time.Now())}
	if in.Padding != "" {
		out.Padding = padding
	}
	return out, nil
}

// test exchanges reports over a link until ctx ends.
func (m *Monitor) test(ctx context.Context, l *link) {
	pause := time.NewTimer(0)
	defer pause.Stop()
	var work uint64
	for n := 0; ; n++ {
		select {
		case <-ctx.Done():
			return
		case <-pause.C:
		}
		before, done := l.describe(m.cfg, time.Now()), m.node.Work()
		m.exchange(ctx, l, before.State != Up || before.Late > 0 || done != work || n%padEvery == 0)
		work = done
		// A link in doubt is tested more often, so that it is soon either lossy or clean.
		if after := l.describe(m.cfg, time.Now()); after.Late > 0 && !after.State.Down() {
			pause.Reset(m.cfg.interval() / 12)
		} else {
			pause.Reset(m.cfg.interval())
		}
	}
}

func (m *Monitor) exchange(ctx context.Context, l *link, padded bool) {
	ctx, cancel := context.WithTimeout(ctx, m.cfg.SessionTimeout)
	defer cancel()
	began := time.Now()
	out, in := Exchange{Report: m.report(began)}, Exchange{}
	if padded {
		out.Padding = padding
	}
	l.begin(began)
	_, err := m.node.Peers.Call(ctx, l.peer, lane, ExchangeCall, out, &in)
	if err == nil {
		m.hear(in.Report)
	}
	l.end(m.cfg, time.Since(began), err)
}

// neighbours returns the peers that self tests: those next to it in a ring of the sorted ids, and those in also.
func neighbours(ids []int32, self int32, also ...int32) (peers []int32) {
	at, _ := slices.BinarySearch(ids, self)
	for n, id := range ids {
		distance := max(n-at, at-n)
		if id != self && (slices.Contains(also, id) || min(distance, len(ids)-distance) <= maxNeighbours/2) {
			peers = append(peers, id)
		}
	}
	return peers
}
