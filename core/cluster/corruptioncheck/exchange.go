package corruptioncheck

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/logchecksum"
	"github.com/quorate/quorate/core/cluster/metadata"
)

const (
	// compareCall takes a statement and returns a reply. Every broker that has a lineage knows it.
	compareCall = "checksum.compare"
	compareLane = "checksum"
	callTimeout = 10 * interval
)

// A statement is what a broker has to tell one peer.
type statement struct {
	Lineage logchecksum.Lineage `json:"lineage"`
	// Heads has the newest points of the logs that both have a replica of.
	Heads map[consensus.GroupID][]logchecksum.Point `json:"heads,omitempty"`
	Stops []logchecksum.Stop                        `json:"stops,omitempty"`
}

type reply struct {
	// Settled reports that the peer has been able to judge all of the statement, which therefore need not be repeated.
	Settled bool               `json:"settled"`
	Stops   []logchecksum.Stop `json:"stops,omitempty"`
	// Trails has all of the peer's points of the logs that differ, so that the caller can find the first difference.
	Trails map[consensus.GroupID][]logchecksum.Point `json:"trails,omitempty"`
}

// trails returns those of all logs that this broker applies.
func (w *Watch) trails() map[consensus.GroupID]*logchecksum.Trail {
	trails := map[consensus.GroupID]*logchecksum.Trail{consensus.Metadata: w.cfg.Metadata.Trail()}
	maps.Copy(trails, w.cfg.Loglets())
	return trails
}

// answer answers compareCall.
func (w *Watch) answer(_ context.Context, s statement) (reply, error) {
	if s.Lineage == 0 || s.Lineage != w.cfg.Metadata.Lineage() {
		return reply{}, nil
	}
	w.adopt(s.Lineage, s.Stops)
	r, trails := reply{Settled: true, Stops: w.binding(), Trails: map[consensus.GroupID][]logchecksum.Point{}}, w.trails()
	for g, heads := range s.Heads {
		trail := trails[g]
		if trail == nil || len(heads) == 0 {
			r.Settled = false
			continue
		}
		reached := trail.Last() >= heads[0].Index // first, because the trail grows
		switch c := trail.Compare(heads); {
		case c.Differs != 0:
			r.Trails[g] = trail.Points()
		case c.Agreed != 0:
			w.comparisons.WithLabelValues(kindOf(g)).Inc()
		}
		r.Settled = r.Settled && reached && r.Trails[g] == nil
	}
	return r, nil
}

// binding returns the stops that peers have to obey. An observer's own finding about the metadata is none of them: it may
// be ahead of voters that were all put back from older copies, and the members compare that log among themselves.
func (w *Watch) binding() []logchecksum.Stop {
	members := w.membersOf(w.cfg.Metadata.Current(), consensus.Metadata)
	observes := len(members) > 0 && !slices.Contains(members, w.cfg.BrokerID)
	return slices.DeleteFunc(w.stops(), func(s logchecksum.Stop) bool {
		return observes && s.Group == consensus.Metadata && s.Broker == w.cfg.BrokerID
	})
}

// adopt takes over a peer's stops. A replica that is behind may still apply what the finder has found no fault with.
func (w *Watch) adopt(lineage logchecksum.Lineage, stops []logchecksum.Stop) {
	img, trails := w.cfg.Metadata.Current(), w.trails()
	for _, s := range stops {
		if s.Lineage != lineage || removed(img, s.Group) {
			continue
		}
		s.Limit = min(s.Limit, max(s.Index, 1)-1)
		if trail := trails[s.Group]; trail != nil {
			s.Limit = max(s.Limit, trail.Last())
		}
		w.cfg.Findings.Add(s)
	}
}

// locate stops the logs in which a peer's points differ from this broker's.
func (w *Watch) locate(lineage logchecksum.Lineage, peer int32, others map[consensus.GroupID][]logchecksum.Point) {
	img, trails := w.cfg.Metadata.Current(), w.trails()
	for _, g := range slices.Sorted(maps.Keys(others)) {
		if trails[g] == nil {
			continue
		}
		c := trails[g].Compare(others[g])
		if c.Differs == 0 {
			continue // the point has left one of the trails; the next statement has newer ones
		}
		reason := fmt.Sprintf("it has applied other entries than broker %d", peer)
		if c.Agreed != 0 {
			reason += fmt.Sprintf("; they agree up to index %d", c.Agreed)
		}
		backend := w.cfg.Backend()
		if l, ok := img.Loglet(g); ok {
			backend = l.Backend
		}
		w.adopt(lineage, []logchecksum.Stop{{
			Lineage: lineage, Group: g, Backend: backend, Broker: w.cfg.BrokerID, Index: c.Differs, Reason: reason, Limit: c.Agreed,
		}})
	}
}

// statements returns what this broker has to tell each peer. Members of a log compare it among themselves. An observer
// only asks them for stops, because it reads its entries from each of them in turn. A stop goes to every broker.
func (w *Watch) statements() map[int32]statement {
	lineage, img, stops := w.cfg.Metadata.Lineage(), w.cfg.Metadata.Current(), w.binding()
	if lineage == 0 {
		return nil
	}
	all := map[int32]statement{}
	include := func(peer int32) {
		if _, ok := all[peer]; !ok {
			all[peer] = statement{Lineage: lineage, Heads: map[consensus.GroupID][]logchecksum.Point{}, Stops: stops}
		}
	}
	for g, trail := range w.trails() {
		members, heads := w.membersOf(img, g), trail.Heads()
		_, stopped := w.cfg.Findings.Current().Stop(lineage, g)
		compares := !stopped && len(heads) > 0 && slices.Contains(members, w.cfg.BrokerID)
		for _, peer := range members {
			include(peer)
			if compares {
				all[peer].Heads[g] = heads
			}
		}
	}
	if len(stops) > 0 {
		for b := range img.Brokers() {
			include(b.ID)
		}
	}
	delete(all, w.cfg.BrokerID)
	return all
}

func (w *Watch) membersOf(img *metadata.Image, g consensus.GroupID) (brokers []int32) {
	if l, ok := img.Loglet(g); ok {
		return l.Brokers()
	}
	if g == consensus.Metadata {
		for _, m := range w.cfg.Members().Members {
			brokers = append(brokers, m.BrokerID)
		}
	}
	return brokers
}

// exchange is the state of the goroutine that calls the peers, each at most once at a time. It repeats a statement until
// the peer has settled it, so an idle cluster makes no calls.
type exchange struct {
	*Watch
	settled  map[int32]statement
	calling  map[int32]bool
	outcomes chan outcome
	calls    sync.WaitGroup
}

type outcome struct {
	peer int32
	sent statement
	reply
}

func newExchange(w *Watch) *exchange {
	return &exchange{Watch: w, settled: map[int32]statement{}, calling: map[int32]bool{}, outcomes: make(chan outcome)}
}

func (x *exchange) run(ctx context.Context) error {
	defer x.calls.Wait()
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for changed := x.cfg.Findings.Changed(); ; {
		select {
		case <-ctx.Done():
			return nil
		case o := <-x.outcomes:
			x.take(o)
		case <-changed:
			changed = x.cfg.Findings.Changed()
			x.callPeers(ctx)
		case <-tick.C:
			x.callPeers(ctx)
		}
	}
}

func (x *exchange) callPeers(ctx context.Context) {
	statements := x.statements()
	maps.DeleteFunc(x.settled, func(peer int32, s statement) bool { return !reflect.DeepEqual(s, statements[peer]) })
	for _, peer := range slices.Sorted(maps.Keys(statements)) {
		if _, settled := x.settled[peer]; !settled && !x.calling[peer] {
			x.calling[peer] = true
			x.calls.Go(func() { x.call(ctx, peer, statements[peer]) })
		}
	}
}

func (x *exchange) call(ctx context.Context, peer int32, s statement) {
	limited, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	o := outcome{peer: peer, sent: s}
	if _, err := x.cfg.Peers.Call(limited, peer, compareLane, compareCall, s, &o.reply); err != nil {
		x.log.Debug("cannot compare checksums with a peer; retrying", "peer", peer, "error", err)
		o.reply = reply{}
	}
	select {
	case x.outcomes <- o:
	case <-ctx.Done():
	}
}

func (x *exchange) take(o outcome) {
	delete(x.calling, o.peer)
	if o.Settled {
		x.settled[o.peer] = o.sent
	}
	x.adopt(o.sent.Lineage, o.Stops)
	x.locate(o.sent.Lineage, o.peer, o.Trails)
}
