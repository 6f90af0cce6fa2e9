package stalediskguard

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/sleep"
)

const (
	// savePause is the minimum time between two writes of a running node's progress.
	savePause = 200 * time.Millisecond
	// observerPause is savePause for observers. It is longer, because they all greet the same few members.
	observerPause = time.Second
	// farewellTimeout bounds how long a stopping node waits for its peers to receive its final history.
	farewellTimeout = 250 * time.Millisecond
)

// Keeper maintains a running node's identity. It records the node's progress and exchanges it with the peers. It stops the
// node if a peer shows that the data directory no longer fits the cluster.
type Keeper struct {
	handler *helloHandler
	greeter *greeter
	early   EarlyListener // nil without a cluster listener
	// repeatsJoin is set if an earlier start was admitted, but got no metadata.
	repeatsJoin bool
	lastRun     lastRun

	logPosition      LogPosition
	logPositionFails bool // used only by Run
}

func newKeeper(cfg Config, f *file, local Local, log *slog.Logger) *Keeper {
	h := &helloHandler{cfg: cfg, file: f, log: log, foreigners: &foreigners{log: log, heard: map[int32]time.Time{}}}
	h.observer.Store(local.Observer)
	h.faulty.Store(local.Fault != nil)
	return &Keeper{handler: h, greeter: newGreeter(h, local.Addresses), logPosition: local.LogPosition}
}

// Identity is what a broker tells others about its data directory.
type Identity struct {
	Directory metadata.UUID
	// Founding is the cluster's id, or a proposal for a cluster that has none yet.
	Founding string
	// FirstReplica is the directory's original replica id. Rejoining does not change it.
	FirstReplica uint64
	// ClientID is for requests to other brokers.
	ClientID string
}

// Identity returns the node's identity.
func (k *Keeper) Identity() Identity {
	s := k.handler.file.get()
	return Identity{
		Directory: metadata.UUID(s.Directory), Founding: cmp.Or(s.Founding, newFounding()),
		FirstReplica: cmp.Or(s.Former, s.Replica), ClientID: s.clientID(),
	}
}

// HasStoredEntries reports whether the node's replica of the metadata log is known to have had an entry.
func (k *Keeper) HasStoredEntries() bool { return k.handler.file.get().StoredBy != "" }

// Listen hands the bound cluster listener over to the broker's server, which must answer Calls and apply CheckClient.
func (k *Keeper) Listen(string) (net.Listener, error) { return k.early.HandOver(), nil }

// Calls returns the calls that peers make on the cluster listener.
func (k *Keeper) Calls() interbroker.Calls {
	calls := interbroker.Calls{}
	interbroker.Handle(calls, greetCall, k.greeter.handleGreeting)
	interbroker.Handle(calls, foundCall, k.handler.vote)
	return calls
}

// Progress is what a broker knows of the metadata log.
type Progress struct {
	Image      *metadata.Image
	Leadership consensus.Leadership
	Elected    <-chan struct{} // closed when Leadership changes
	Members    []consensus.Member
	// Backend names the backend that stores the image's entries on this node. It is empty on an observer.
	Backend string
	// DiskEpoch changes periodically while partitions are written to.
	DiskEpoch uint64
}

func (p Progress) led() bool { return p.Leadership.Leader != consensus.NoLeader }

func (p Progress) position() position {
	return position{Term: p.Image.Term, Index: p.Image.Index, Epoch: p.Image.NextBrokerEpoch}
}

// addressOf returns the cluster listener with which a node is registered, or "".
func (p Progress) addressOf(node int32) string {
	b, ok := p.Image.Broker(node)
	if !ok || b.Cluster.Host == "" {
		return ""
	}
	return net.JoinHostPort(b.Cluster.Host, strconv.Itoa(int(b.Cluster.Port)))
}

func (p Progress) members() (all members) {
	for _, m := range p.Members {
		all = append(all, member{Node: m.BrokerID, Replica: m.ReplicaID, Voter: m.Role == consensus.Voter, Address: p.addressOf(m.BrokerID)})
	}
	slices.SortFunc(all, func(a, b member) int { return cmp.Compare(a.Replica, b.Replica) })
	return all
}

// recordProgress updates the state with a broker's progress. last is the progress from the previous call.
func (s *state) recordProgress(p, last Progress) {
	at := p.position()
	further := at.after(s.Position)
	if further {
		s.Position, s.StoredBy = at, p.Backend
	}
	if at == s.Position && p.led() && len(p.Members) > 0 { // skipped while the broker replays old entries
		s.Members = p.members()
	}
	s.Founding = cmp.Or(s.Founding, p.Image.Founding)
	if p.Backend != "" && (further || p.Leadership != last.Leadership) || p.DiskEpoch != last.DiskEpoch {
		s.History = s.History.advanced(p.led())
	}
}

// OnImage is a publisher for the metadata.Loader.
func (k *Keeper) OnImage(_, img *metadata.Image) {
	k.abandonObservers(img)
	k.handler.addresses.setImage(img)
	k.handler.changed.Wake()
}

// Run records the node's progress and greets the peers. It returns nil when ctx ends. If it returns an error, the node must
// stop its backends immediately. progress must not block.
func (k *Keeper) Run(ctx context.Context, progress func() Progress) error {
	h := k.handler
	h.broker.Store(&progress)
	defer h.broker.Store(nil)
	tick := time.NewTicker(retryInterval) // polls the members and the disk epoch, whose changes are not signaled
	defer tick.Stop()
	for last := (Progress{}); ; {
		_, changed := h.changed.Get()
		peers := situation{self: h.helloFor(0), replies: k.greeter.replies()}
		if err := cmp.Or(k.stopReason(), peers.checkNotLeftOut()); err != nil {
			return err
		}
		p, before := progress(), h.file.get()
		h.file.update(func(s *state) {
			s.recordProgress(p, last)
			if p.Backend == "" { // see splitLeftBehind
				s.Members = h.addresses.withoutAbandoned(s.Members)
			}
		})
		k.recordAddresses(p)
		k.saveLogPosition()
		now := h.file.get()
		news := p.Leadership != last.Leadership || now.Position != before.Position || now.History.Count != before.History.Count
		last = p
		if p.led() {
			h.inMinority.Store(false)
		}
		if ctx.Err() != nil {
			return nil // Close saves the last progress
		}
		k.greeter.setPeers(ctx, h.targets())
		wrote := h.file.dirty()
		if h.save(ctx) && news {
			k.greeter.greetAll()
		}
		if wrote && p.Backend == "" {
			sleep.For(ctx, observerPause)
		} else if wrote {
			sleep.For(ctx, savePause)
		}
		select {
		case <-changed:
		case <-p.Elected:
		case <-tick.C:
		case <-ctx.Done():
		}
	}
}

// stopReason returns why the running node must stop, or nil.
func (k *Keeper) stopReason() error {
	if reason := k.handler.file.get().Retired; reason != "" {
		return errors.New(reason)
	}
	return k.handler.haltReason()
}

// Check is a readiness check that reports nodes of another founding. A stray node must not make a working cluster unready,
// so the check fails only if this node has no leader, or the foreign nodes outnumber the members.
func (k *Keeper) Check() error {
	nodes, self := k.handler.foreigners.nodes(), k.handler.helloFor(0)
	if len(nodes) > 0 && (!self.Led || self.founded() && len(nodes) > len(self.Members)) {
		return foreignError(nodes)
	}
	return nil
}

// Close records the end of the run and tells the peers, so that they recognise a copy that was taken during it. It does
// so even if ctx has ended.
func (k *Keeper) Close(ctx context.Context) {
	h := k.handler
	ctx = context.WithoutCancel(ctx)
	if k.early != nil {
		if err := k.early.Close(); err != nil {
			h.log.Warn("cannot close the cluster listener", "error", err)
		}
	}
	if h.running.Swap(false) {
		h.file.update(func(s *state) { s.History = s.History.advanced(false) })
		if h.save(ctx) {
			k.greeter.announce(ctx, farewellTimeout)
		}
	}
	k.greeter.close(ctx)
	h.save(ctx)
}
