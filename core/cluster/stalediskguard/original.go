package stalediskguard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/sleep"
)

const stagingAdvice = "to make a separate cluster of copies, run quorate consensus snapshot restore on them first"

// ruleOutOriginal returns a refusal if this directory is a copy and its original is running. Call it before the first
// greeting, so that the cluster never learns of such a copy.
func (st *startup) ruleOutOriginal(ctx context.Context) error {
	if err := st.askOwnAddress(ctx); err != nil {
		return err
	}
	for ctx.Err() == nil {
		st.lastAddressKnown = st.lastAddressKnown || st.findLastAddress(ctx)
		if st.former == nil {
			return nil
		}
		err := st.checkMove(ctx)
		if err == nil || errors.Is(err, ErrRefused) {
			return cmp.Or(ctx.Err(), err)
		}
		st.report(err)
		sleep.For(ctx, st.cfg.Patience/10)
	}
	return ctx.Err()
}

// mayAdvertiseAnother reports whether the advertised address could lead to another process, as on a cloned machine.
func (st *startup) mayAdvertiseAnother() bool {
	return st.cfg.ListenEarly != nil && st.cfg.Advertise != st.cfg.Bind && !st.reached.Load() && !st.hasNoOtherVoter()
}

// askOwnAddress returns a refusal if another process is already running as this node at the advertised address.
func (st *startup) askOwnAddress(ctx context.Context) error {
	if !st.mayAdvertiseAnother() {
		return nil
	}
	answers := st.probe(ctx, []string{st.cfg.Advertise})
	if h := answers[st.cfg.Advertise]; h.Running && h.Node == st.cfg.BrokerID && !areForeign(st.helloFor(0), h) {
		return originalRuns(h.Node, h.Address)
	}
	return nil
}

// awaitOwnAddress keeps a cloned machine from replacing its original, which may only be restarting. It waits until a
// greeting, from a peer or from the node itself, shows that the advertised address leads to this process.
func (st *startup) awaitOwnAddress(ctx context.Context) error {
	for ctx.Err() == nil {
		if err := st.askOwnAddress(ctx); err != nil || !st.mayAdvertiseAnother() {
			return err
		}
		st.report(fmt.Errorf("this data directory may be a copy: it must rejoin, but cluster/advertise %s does not lead to this process; if node %d has no other directory, start once with --take-over", st.cfg.Advertise, st.cfg.BrokerID))
		sleep.For(ctx, st.cfg.Patience/10)
	}
	return ctx.Err()
}

// checkRegisteredAddress keeps a copy from replacing its original, which may only be restarting. It fails if the node is
// registered at another address.
func (st *startup) checkRegisteredAddress(registered string) error {
	if registered == st.cfg.Advertise {
		return nil
	}
	return fmt.Errorf("this data directory may be a copy: node %d last ran at %s, and the directory there may have more records. Start that one; if it is permanently lost, start this one once with --take-over, which gives up the records that only the other had", st.cfg.BrokerID, registered)
}

// liveElsewhere detects an original that this node cannot reach itself. If a peer sees this node running at another address,
// it returns that address, and otherwise "".
func (s situation) liveElsewhere() string {
	for _, r := range s.replies {
		if at := r.hello.SeenLiveAt; inWorkingCluster(r) && at != "" && at != s.self.Address {
			return at
		}
	}
	return ""
}

// checkMove probes the configured and the former addresses once, and decides whether the moved node may proceed.
func (st *startup) checkMove(ctx context.Context) error {
	configured := slices.Sorted(maps.Values(st.cfg.Peers))
	waited := time.Since(st.begun) >= st.cfg.waits().straggler
	answers := st.probe(ctx, slices.AppendSeq(slices.Clone(configured), maps.Values(st.former)))
	for _, address := range configured {
		st.learn(answers[address])
	}
	return move{
		self: st.helloFor(0), former: st.former, answers: answers, abandoned: st.addresses.allAbandoned(),
		foundPeer: len(st.addresses.allHeard()) > 0, waited: waited,
	}.mayProceed()
}

// move is what a node knows when it starts at a new address.
type move struct {
	self      hello
	former    map[int32]string // by node, including this one
	answers   map[string]hello // by the address that was asked
	abandoned []string         // the former addresses that neither the configuration nor its peers name
	foundPeer bool
	waited    bool // long enough for originals that started at the same time to answer
}

// mayProceed returns nil if the node may start, an ErrRefused if it is a copy, or any other error as the reason to wait.
func (m move) mayProceed() error {
	if h, ok := m.stayed(m.self.Node); ok {
		return originalRuns(h.Node, h.Address)
	}
	from := cmp.Or(m.former[m.self.Node], "the members that it remembers")
	needsPeer := m.self.Observer || len(m.self.Members) > 0 && !m.self.Members.onlyVoter(m.self.Replica)
	switch suspicion := m.clusterStayed(); {
	case needsPeer && !m.foundPeer: // no refusal yet: a restarting peer may still name the abandoned addresses
		return cmp.Or(suspicion, fmt.Errorf("this node has moved from %s, and no other node of cluster/peers has answered", from))
	case suspicion != nil:
		return refusal("%w", suspicion)
	case len(m.abandoned) > 0 && !m.waited:
		return fmt.Errorf("this node has moved from %s, and is checking that no original runs at %v", from, m.abandoned)
	}
	return nil
}

// clusterStayed returns an error if a node of this cluster runs at an abandoned address.
func (m move) clusterStayed() error {
	for _, node := range slices.Sorted(maps.Keys(m.former)) {
		if h, ok := m.stayed(node); ok && slices.Contains(m.abandoned, h.Address) {
			return fmt.Errorf("this data directory may be a copy: its cluster still has node %d running at %s, which cluster/peers does not lead to. If this node has moved within that cluster, add that address to cluster/peers; %s", node, h.Address, stagingAdvice)
		}
	}
	return nil
}

// stayed reports whether a node still runs at its former address, and returns its hello. A node that only has a new host
// name does not count: it answers at the former address, but advertises the new one.
func (m move) stayed(node int32) (hello, bool) {
	h := m.answers[m.former[node]]
	return h, h.Node == node && h.Replica != 0 && h.Address == m.former[node] && !areForeign(m.self, h)
}

func originalRuns(node int32, address string) error {
	return refusal("this data directory is a copy: node %d is running at %s. To move that node, stop it before you copy its directory; %s", node, address, stagingAdvice)
}

// probe returns the hellos of the nodes at some addresses. It sends an empty hello, which no node records.
func (st *startup) probe(ctx context.Context, asked []string) map[string]hello {
	asked = slices.Compact(slices.Sorted(slices.Values(asked)))
	pool := interbroker.New(st.cfg.Interbroker, func(i int32) []string { return asked[i : i+1] }, slog.New(slog.DiscardHandler))
	defer pool.Close()
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	replies := make([]reply, len(asked))
	var calls sync.WaitGroup
	for i := range replies {
		calls.Go(func() { _, replies[i].err = pool.Call(ctx, int32(i), greetLane, greetCall, hello{}, &replies[i].hello) })
	}
	calls.Wait()
	answers := map[string]hello{}
	for i, r := range replies {
		if r.err == nil {
			answers[asked[i]] = r.hello
		}
	}
	return answers
}
