// Package rediscovery finds the members of the metadata log after their addresses have changed.
//
// A backend stores its members' addresses in its log, and can change them only while it has a leader. A member that
// has no leader, or is not where the log lists it, therefore tells the other brokers where it is. They find each other
// through cluster/peers, and pass on the cluster listeners of nodes that no file names. A member without a leader
// reopens its group with the addresses that it has learned, and a leader writes them to the log.
//
// Nothing is stored. An address only says where to dial: the backends check who answers.
package rediscovery

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/cluster/interbroker"
)

const (
	callName = "locator.exchange"
	lane     = "locator"

	interval    = 500 * time.Millisecond
	callTimeout = 2 * time.Second
	// electionPatience is how long a backend may look for a leader by itself.
	electionPatience = time.Second
	// reopenPause is the time before the same addresses are given again. A plugin forgets them when it restarts.
	reopenPause = 15 * time.Second
)

// Backend is a running backend that can be told where its peers are. The Locator ignores any other.
type Backend interface {
	consensus.Client
	// Addresses returns those under which the config file expects peers to dial this replica, the advertised one first.
	Addresses() []string
	// Redirect reopens the group with these addresses.
	Redirect(ctx context.Context, g consensus.GroupID, members []consensus.Member) error
}

// Log is the metadata log. *backendswitch.Log implements it.
type Log interface {
	Running() []backendswitch.Running
	Members(ctx context.Context, g consensus.GroupID) (consensus.Membership, error)
	ChangeMembers(ctx context.Context, g consensus.GroupID, expectConfigIndex uint64, changes []consensus.Change) (consensus.Membership, error)
}

// Peers reaches the other brokers. *interbroker.Pool implements it.
type Peers interface {
	interbroker.Caller
	Misdirected(broker int32, lane string)
}

// Config configures a Locator.
type Config struct {
	// Cluster returns the cluster's id with its incarnation.
	Cluster   func() string
	BrokerID  int32
	ReplicaID uint64
	Listener  string  // where other brokers dial this one
	Seeds     []int32 // the brokers in cluster/peers
	// Known, if set, returns the brokers that a joining replica tells where it is, since its log does not list it yet.
	Known func() []int32
	Log   Log
	Peers Peers
}

// Relocated is a Backend that was kept from dialling the members that were absent when its node moved.
type Relocated interface {
	// LacksAddress reports whether one of them has turned up since the last Redirect.
	LacksAddress() bool
}

func lacksAddress(backend Backend) bool {
	r, ok := backend.(Relocated)
	return ok && r.LacksAddress()
}

// A Locator keeps one node and the other members in touch. Its methods may be called concurrently.
type Locator struct {
	cfg  Config
	log  *slog.Logger
	book *book
}

// replica is what Run remembers about this node's replica of one generation.
type replica struct {
	led time.Time // when it last had a leader, or started
	// listed is set once the log has had its address. A later difference is the work of consensus set-address.
	listed   bool
	given    []consensus.Member
	reopened time.Time
}

// New returns a locator, and adds its call to calls.
func New(cfg Config, calls interbroker.Calls, log *slog.Logger) *Locator {
	l := &Locator{cfg: cfg, log: log.With("component", "locator"), book: newBook()}
	interbroker.Handle(calls, callName, func(_ context.Context, n notice) (notice, error) {
		own := l.book.notice(&l.cfg)
		return own, l.book.learn(own, n, time.Now())
	})
	return l
}

// Listener returns the cluster listener that a broker has recently announced, or "".
func (l *Locator) Listener(broker int32) string { return l.book.listener(broker, time.Now()) }

// Run works until ctx ends.
func (l *Locator) Run(ctx context.Context) error {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for replicas := map[uint64]*replica{}; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		replicas = l.review(ctx, replicas)
	}
}

// review looks at each running generation, and returns their replicas.
func (l *Locator) review(ctx context.Context, before map[uint64]*replica) map[uint64]*replica {
	replicas, moves, audience := map[uint64]*replica{}, map[uint64]move{}, map[int32]bool{}
	for _, g := range l.cfg.Log.Running() {
		backend, ok := g.Client.(Backend)
		if !ok {
			continue
		}
		r, now := before[g.Number], time.Now()
		if r == nil {
			r = &replica{led: now}
		}
		replicas[g.Number] = r
		lead, _ := backend.LeaderFor(consensus.Metadata)
		led := lead.Leader != consensus.NoLeader
		if led {
			r.led = now
		}
		moved := l.book.moves(g.Number, now)
		if led && r.listed && len(moved) == 0 && !lacksAddress(backend) {
			continue
		}
		m, err := members(ctx, backend)
		if err != nil {
			l.log.Debug("cannot read the members", "error", err)
			continue
		}
		if own, ok := r.locate(m, l.cfg.ReplicaID, backend.Addresses(), led); ok {
			moves[g.Number], moved[l.cfg.ReplicaID] = own, own
		}
		joining := !led && !slices.ContainsFunc(m.Members, l.isSelf) && g.Role == "current"
		if joining && l.cfg.Known != nil {
			moves[g.Number] = move{Address: backend.Addresses()[0]} // it may have been admitted with a wrong one
			for _, id := range l.cfg.Known() {
				audience[id] = true
			}
		}
		if !led || !r.listed {
			for _, member := range m.Members {
				audience[member.BrokerID] = true
			}
		}
		current, changed, stranded := corrected(m, moved)
		switch leads := lead.Role == consensus.LeaderReady; {
		case len(changed) == 0 && lacksAddress(backend):
			l.redirect(ctx, backend, r, current)
		case len(changed) == 0:
		case leads && g.Role == "current" && l.record(ctx, moved):
		case leads && stranded && !slices.Equal(r.given, current), now.Sub(r.led) >= electionPatience:
			l.redirect(ctx, backend, r, current)
		}
	}
	l.book.setMoves(moves)
	l.announce(ctx, audience)
	return replicas
}

func (l *Locator) isSelf(m consensus.Member) bool { return m.ReplicaID == l.cfg.ReplicaID }

func members(ctx context.Context, backend Backend) (consensus.Membership, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return backend.Members(ctx, consensus.Metadata)
}

// locate returns the replica's move, if m lists it elsewhere.
func (r *replica) locate(m consensus.Membership, id uint64, addresses []string, led bool) (_ move, moved bool) {
	at := slices.IndexFunc(m.Members, func(m consensus.Member) bool { return m.ReplicaID == id })
	if at < 0 || r.listed {
		return move{}, false
	}
	if len(m.Members) == 1 || slices.Contains(addresses, m.Members[at].Address) {
		r.listed = led
		return move{}, false
	}
	return move{Address: addresses[0], Stranded: time.Since(r.led) >= 3*electionPatience}, true
}

// corrected returns all members at their current addresses, and those that m lists elsewhere. stranded reports that one
// of those has no leader.
func corrected(m consensus.Membership, moved map[uint64]move) (current, changed []consensus.Member, stranded bool) {
	for _, member := range m.Members {
		if to, ok := moved[member.ReplicaID]; ok && to.Address != member.Address {
			member.Address = to.Address
			changed, stranded = append(changed, member), stranded || to.Stranded
		}
		current = append(current, member)
	}
	return current, changed, stranded
}

// record writes one of the changed addresses to the log, and reports whether it could. A backend may have fixed members,
// or refuse an address that it still lists for another.
func (l *Locator) record(ctx context.Context, moved map[uint64]move) bool {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	m, err := l.cfg.Log.Members(ctx, consensus.Metadata) // after a switch, its config index is not the backend's
	if err != nil {
		l.log.Debug("cannot read the members", "error", err)
		return false
	}
	_, changed, _ := corrected(m, moved)
	for _, member := range changed {
		_, err := l.cfg.Log.ChangeMembers(ctx, consensus.Metadata, m.ConfigIndex, []consensus.Change{{Op: consensus.SetAddress, Member: member}})
		if err == nil {
			l.book.recorded(member.BrokerID)
			l.log.Info("recorded a member's new address", "broker", member.BrokerID, "address", member.Address)
			return true
		}
		if !errors.Is(err, consensus.ErrUnsupported) {
			l.log.Debug("cannot record a member's new address", "broker", member.BrokerID, "error", err)
		}
	}
	return false
}

func (l *Locator) redirect(ctx context.Context, backend Backend, r *replica, current []consensus.Member) {
	if slices.Equal(r.given, current) && time.Since(r.reopened) < reopenPause {
		return
	}
	r.given, r.reopened = current, time.Now()
	l.log.Info("members have moved; reopening the metadata log with their addresses", "members", current)
	if err := backend.Redirect(ctx, consensus.Metadata, current); err != nil && ctx.Err() == nil {
		l.log.Warn("cannot give the consensus backend the members' addresses", "error", err)
	}
}

// announce exchanges notices with the brokers in audience, if there are any, and with the seeds.
func (l *Locator) announce(ctx context.Context, audience map[int32]bool) {
	if len(audience) == 0 {
		return
	}
	for _, id := range l.cfg.Seeds {
		audience[id] = true
	}
	delete(audience, l.cfg.BrokerID)
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	own := l.book.notice(&l.cfg)
	var calls sync.WaitGroup
	for _, id := range slices.Sorted(maps.Keys(audience)) {
		calls.Go(func() {
			var answer notice
			_, err := l.cfg.Peers.Call(ctx, id, lane, callName, own, &answer)
			if err == nil {
				err = l.book.learn(own, answer, time.Now())
			}
			if err == nil && answer.Broker != id {
				l.cfg.Peers.Misdirected(id, lane)
			}
			if err != nil {
				l.log.Debug("cannot exchange addresses", "broker", id, "error", err)
			}
		})
	}
	calls.Wait()
}
