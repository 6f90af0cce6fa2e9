package stalediskguard

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/watched"
	"github.com/quorate/quorate/core/cluster/membership"
	"github.com/quorate/quorate/core/cluster/observer"
)

var errForeignReplica = errors.New("a node of another founding is starting, and the consensus backend cannot tell it from a member")

// helloHandler builds this node's hellos, and acts on those of its peers. It is safe for concurrent use.
type helloHandler struct {
	cfg        Config
	file       *file
	foreigners *foreigners
	addresses  addresses
	log        *slog.Logger

	observer, running atomic.Bool                     // as in the hello
	faulty            atomic.Bool                     // the metadata log cannot be used
	inMinority        atomic.Bool                     // the node started without a majority, and has had no leader since
	reached           atomic.Bool                     // a greeting has arrived at this process
	unsaved           atomic.Bool                     // the last save failed
	broker            atomic.Pointer[func() Progress] // nil unless the broker runs
	halted            atomic.Pointer[error]           // the first reason to stop that is not in the file
	observerReport    atomic.Pointer[observerReport]  // the most recent report
	// changed wakes the goroutine that decides and saves: Enter's, and then Run's.
	changed watched.Value[struct{}]
}

// helloFor returns this node's hello for a peer.
func (h *helloHandler) helloFor(peer int32) hello {
	s := h.file.get()
	self := hello{
		Cluster: h.cfg.ClusterID, origin: s.origin, Address: h.cfg.Advertise, Seen: s.Peers[peer],
		Node: s.Node, Directory: s.Directory, Replica: s.Replica, History: h.file.saved.Load().History,
		Observer: h.observer.Load(), Running: h.running.Load(), Retired: s.Retired != "" || h.faulty.Load(),
		Position: s.Position, Members: h.addresses.withoutAbandoned(s.Members), FounderDirs: s.FounderDirs,
		ReportedBy: h.observerReport.Load().reporter(s.Replica), ReplicaAddresses: h.cfg.ReplicaAddresses,
	}
	if s.Replica == 0 {
		self.Founders = h.cfg.founders()
	}
	if progress := h.broker.Load(); progress != nil {
		p := (*progress)()
		self.Led, self.Observer = p.led(), p.Backend == ""
		if !self.Observer {
			self.LeftBehind, self.Replaying = h.addresses.leftBehind(s.Position)
		}
		if b, ok := p.Image.Broker(peer); ok && !b.Fenced && self.Led {
			self.SeenLiveAt = p.addressOf(peer)
		}
		if l := p.Leadership; l.Role == consensus.LeaderReady && l.ReadyIndex > 0 && p.Image.Index >= l.ReadyIndex {
			self.Lead = position{Term: l.Term, Index: l.ReadyIndex, Epoch: p.Image.NextBrokerEpoch}
		}
	}
	return self
}

// learn records the addresses in a hello, unless it comes from another cluster.
func (h *helloHandler) learn(peer hello) {
	self := h.helloFor(peer.Node)
	stranger := peer.Cluster != self.Cluster || self.Replica != 0 && peer.Replica != 0 && areForeign(self, peer)
	if peer.Node != self.Node && (!stranger || mayFollow(self, peer)) {
		h.addresses.learn(peer)
	}
}

// handleGreeting answers a peer's greeting. If the peer has begun a new run, it is about to vote, so the run is saved first.
func (h *helloHandler) handleGreeting(ctx context.Context, peer hello) hello {
	h.reached.Store(true)
	before := h.file.saved.Load().Peers[peer.Node].History.latest().ID
	h.applyHello(peer)
	if h.file.get().Peers[peer.Node].History.latest().ID != before {
		h.save(ctx)
	}
	return h.helloFor(peer.Node)
}

// applyHello remembers a peer's state, and retires this node's replica if a member shows that it is outdated. It uses only facts
// that stay true however late the hello arrives.
func (h *helloHandler) applyHello(peer hello) {
	self := h.helloFor(peer.Node)
	if self.Replica == 0 || peer.Replica == 0 || peer.Node == self.Node {
		return
	}
	defer h.changed.Wake()
	if areForeign(self, peer) {
		h.applyForeignHello(self, peer)
		return
	}
	h.foreigners.remove(peer.Node)
	reason := accusation(self, peer)
	if reason != "" && peer.Observer {
		h.observerReport.Store(&observerReport{observer: peer.Node, replica: self.Replica, at: time.Now()})
		reason = ""
	}
	h.file.update(func(s *state) {
		if s.Replica != self.Replica || s.Incarnation != self.Incarnation {
			return
		}
		if reason != "" {
			s.Retired = reason
			// Take back the id that the peer remembers. The matching incarnation and replica prove that this is the same
			// directory, even if it has lost both identity files.
			if s.Incarnation != "" && peer.Seen.Replica == s.Replica {
				s.Directory = peer.Seen.Directory
			}
		}
		if peer.supersedes(s.Peers[peer.Node]) {
			s.remember(peer.dirState)
		}
		if s.FounderDirs == nil && s.Founding == peer.Founding {
			s.FounderDirs = peer.FounderDirs
		}
	})
}

func (h *helloHandler) applyForeignHello(self, peer hello) {
	switch idle := self.Running && !self.Led; {
	case mayFollow(self, peer):
		if idle && peer.Led {
			h.halt(observer.ErrReplaced)
		}
		return
	case mayFollow(peer, self):
		return
	case hasFoundedAgain(self, peer):
		reason := fmt.Sprintf("this node has founded a second cluster on an empty data directory: node %d of the first one knows it with another directory. Mount that directory. If it is lost, move this one aside, list the nodes in cluster/peers, and start with cluster/join: true. To continue with this directory instead, stop the other nodes permanently, and run quorate consensus snapshot restore here", peer.Node)
		h.file.update(func(s *state) { s.Stranded = reason })
	case idle && h.inMinority.Load() && couldMerge(self, peer): // only a minority stops, or both sides would keep stopping for each other
		h.halt(errForeignReplica)
	}
	h.foreigners.add(self, peer)
}

// hasFoundedAgain reports whether self is the first node of peer's cluster, which has lost its disk and has founded a cluster by
// itself. That happens if its file still names no peers.
func hasFoundedAgain(self, peer hello) bool {
	alone := self.founded() && len(self.Members) == 1 && self.Members.onlyVoter(self.Replica)
	knownByAnotherDir := peer.Seen.Node == self.Node && peer.Seen.Replica != 0 && peer.Seen.Directory != self.Directory
	return alone && self.Cluster == peer.Cluster && knownByAnotherDir
}

// mayFollow reports whether self is an observer, and peer's cluster has been recovered or restored.
func mayFollow(self, peer hello) bool {
	return self.Observer && self.Cluster == peer.Cluster && self.Incarnation != peer.Incarnation && peer.rebuilt()
}

// couldMerge reports whether the backends of two nodes would accept each other.
func couldMerge(a, b hello) bool {
	return a.Cluster == b.Cluster && a.Incarnation == b.Incarnation && !a.Observer && !b.Observer
}

// handleAnswer judges a peer's answer against the hello that this node sent, and records the outcome.
func (h *helloHandler) handleAnswer(sent, peer hello) peerState {
	h.applyHello(peer)
	verdict := judge(sent, peer)
	switch {
	case verdict == diverged && sent.Observer:
		h.halt(refusal("the cluster's metadata has gone back without a restore: node %d lacks changes that this node has read, up to position %d. Start the voters with their newest data directories. If those are lost, run quorate consensus recover on a voter; this node then keeps the partitions that the metadata lacks", peer.Node, sent.Position.Index))
	case verdict == diverged:
		reason := fmt.Sprintf("the cluster has continued from an old copy of a data directory, and node %d lacks metadata that this node has, up to position %d. Keep this data directory, because it may hold the only copy of some records. Either start this node on an empty one with cluster/join: true, which gives up those records, or stop all nodes and run quorate consensus recover on this one, which gives up what only the others have. If the backend uses an external store, run quorate consensus snapshot restore on all nodes instead, which keeps one history and sets the other aside", peer.Node, sent.Position.Index)
		h.file.update(func(s *state) { s.Stranded = reason })
	case verdict == current:
		h.file.update(func(s *state) {
			if now := s.Peers[peer.Node]; s.Incarnation == sent.Incarnation && now.Replica == sent.Seen.Replica && now.History.Count == sent.Seen.History.Count {
				s.remember(peer.dirState) // applyHello skips this if the peer is a harmless copy
			}
		})
	}
	return verdict
}

func (h *helloHandler) halt(reason error) { h.halted.CompareAndSwap(nil, &reason) }

// stranded returns a refusal if this node has metadata that its cluster lacks.
func (h *helloHandler) stranded() error {
	if reason := h.file.get().Stranded; reason != "" {
		return refusal("%s", reason)
	}
	return nil
}

// haltReason returns a reason to stop that a new replica would not resolve, or nil.
func (h *helloHandler) haltReason() error {
	if err := h.stranded(); err != nil {
		return err
	}
	if reason := h.halted.Load(); reason != nil {
		return *reason
	}
	return nil
}

// save writes the file and reports whether that succeeded. It only logs a failure, because a node must be able to run on a
// full disk.
func (h *helloHandler) save(ctx context.Context) bool {
	err := h.file.save(ctx)
	if failing := err != nil && ctx.Err() == nil; h.unsaved.Swap(failing) != failing && failing {
		h.log.Warn("cannot record how far this node and its peers have got; an old copy of a data directory may go unnoticed", "error", err)
	}
	return err == nil
}

// targets returns the nodes that this one greets. Observers are not among them: they greet the members.
func (h *helloHandler) targets() []int32 {
	nodes := membership.Founders(h.cfg.Peers)
	for _, m := range h.file.get().Members {
		nodes = append(nodes, m.Node)
	}
	return nodes
}

// hasNoOtherVoter reports whether this node has no other voter to copy the metadata log from.
func (h *helloHandler) hasNoOtherVoter() bool {
	s := h.file.get()
	return s.Members.onlyVoter(s.Replica) || !slices.ContainsFunc(h.targets(), func(node int32) bool { return node != s.Node })
}
