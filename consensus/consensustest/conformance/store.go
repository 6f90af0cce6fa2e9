package conformance

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensuspb"
	"github.com/quorate/quorate/consensus/consensustest/internal/storeproxy"
	"github.com/quorate/quorate/consensus/internal/wire"
)

// theStore is the external store's id among the links. No replica has it.
const theStore = 1 << 62

// notApplicable begins the reason why a case has no meaning for a backend.
const notApplicable = "not applicable: "

// The reasons why a case does not apply to a backend on a store.
const (
	storesDisks = "durability is the store's, and was not tested"
	noPeers     = "the replicas talk to the store, and not to each other"
	noVotes     = "the replicas hold no votes; the cases numbered 37 attack their links to the store"
)

// notOnStore marks cases as not applicable to a backend on a store.
func notOnStore(why string, cases ...Case) []Case {
	for i := range cases {
		cases[i].notOnStore = why
	}
	return cases
}

// inapplicable returns why c has no meaning for a backend, or "".
func (c Case) inapplicable(d consensus.Description) string {
	switch {
	case c.Store && !d.OnStore():
		return notApplicable + "the backend does not claim the capability " + consensus.CapExternalStore.String()
	case c.notOnStore != "" && d.OnStore():
		return notApplicable + c.notOnStore
	default:
		return ""
	}
}

// NotApplicable reports whether the case was skipped because it has no meaning for this kind of backend.
func (r Result) NotApplicable() bool { return strings.HasPrefix(r.Skipped, notApplicable) }

// DoesNotApply reports whether the case was skipped because of what the backend is: it is not applicable, or needs a
// capability that the backend does not claim.
func (r Result) DoesNotApply() bool {
	return r.NotApplicable() || r.Skipped == fixedMembers || strings.HasPrefix(r.Skipped, notClaimed)
}

// SelectedFor is like [Selected], but leaves out the cases for external stores if the backend has none and o names no cases.
func SelectedFor(o Options, d consensus.Description) []Case {
	named := len(patterns(o.Only, o.OnlyAny)) > 0
	cases := Selected(o)
	if others := slices.DeleteFunc(slices.Clone(cases), func(c Case) bool { return c.Store }); !d.OnStore() && (!named || len(others) > 0) {
		return others
	}
	return cases
}

func (r *Report) onStore() bool { return slices.Contains(r.Capabilities, consensus.CapExternalStore) }

// atLeast raises the election timeout of the replicas that start afterwards.
func (cl *cluster) atLeast(electionTimeout time.Duration) {
	if cl.timing.ElectionTimeout < electionTimeout {
		cl.timing = consensus.Timing{Heartbeat: electionTimeout / 10, ElectionTimeout: electionTimeout}
	}
}

// formOnStore adapts the timeouts. A leader resigns when a busy store is slow, and the cases for one replica expect that
// it never does.
func (cl *cluster) formOnStore(c Case) {
	if cl.atLeast(consensus.DefaultTiming().ElectionTimeout); c.Nodes == 1 {
		cl.atLeast(2 * time.Second)
	}
}

// lacksLink reports whether c needs a link to the store, but the options have no address for one.
func (c Case) lacksLink(o Options, d consensus.Description) bool {
	if !c.Links || !d.OnStore() {
		return false
	}
	found, err := storeproxy.HasAddress(o.Backend, d.ConfigSchema)
	return err == nil && !found // linkToStore reports the error
}

// linkToStore puts proxies of its own between n and the store.
func (cl *cluster) linkToStore(n *node) {
	options, err := storeproxy.Options(cl.t.opts.Backend, cl.described.ConfigSchema, func(target string) string {
		address := cl.freePort()
		cl.t.must(cl.links.proxies.Listen(n.id, theStore, address, target))
		return address
	})
	cl.t.must(err)
	n.options = options
}

// setStore changes how n's requests to the store are treated, and the answers.
func (w *network) setStore(n *node, requests, answers traffic) {
	if n.lives > 0 && w.proxies.Forwarded(n.id, theStore) == 0 {
		n.t.notRun("%s; it needs to reach its store at the TCP address in its options, which the kit replaces", bypassed)
	}
	w.timeline.note("traffic from replica %d to the store %s, and traffic back %s", n.id, requests, answers)
	w.proxies.Set(n.id, theStore, requests.link())
	w.proxies.Set(theStore, n.id, answers.link())
}

const (
	// storePause is the time between two attempts to start, as in a node.
	storePause = 500 * time.Millisecond
	// storePatience ends the attempts before the start's own time limit does, so that the report has the plugin's reason.
	storePatience = startPatience - 10*time.Second
)

// awaitStore repeats Start and OpenGroup in the same process while they answer STORE_UNREACHABLE, as a node does (rule E3).
func awaitStore(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	starts := method == consensuspb.Consensus_Start_FullMethodName || method == consensuspb.Consensus_OpenGroup_FullMethodName
	for began := time.Now(); ; {
		err := invoke(ctx, method, req, reply, cc, opts...)
		if err == nil || !starts || !errors.Is(wire.FromStatus(err), consensus.ErrStoreUnreachable) {
			return err
		}
		wait(ctx, storePause)
		if ctx.Err() != nil || time.Since(began) > storePatience {
			return err
		}
	}
}

// groupRetirer is a Replica that can end a log for all members.
type groupRetirer interface {
	RetireGroup(ctx context.Context, id consensus.GroupID) error
}

// retire removes logs from the store, with a replica of its own.
func (cl *cluster) retire(groups ...consensus.GroupID) error {
	ctx, cancel := context.WithTimeout(cl.t.ctx, max(startPatience, cl.t.opts.Patience))
	defer cancel()
	launch := cl.nodes[0].launch(consensus.OpenJoin)
	dir, err := os.MkdirTemp(cl.dir, "retire-")
	if err != nil {
		return err
	}
	launch.Start.DataDir, launch.Start.Options, launch.Groups = dir, cl.t.opts.Backend, nil
	launch.RunDir = filepath.Join(cl.dir, "run", "retire")
	r, err := cl.front.Launch(ctx, launch)
	if err != nil {
		return err
	}
	defer r.Kill()
	retirer, ok := r.(groupRetirer)
	if !ok {
		return fmt.Errorf("the front cannot retire groups: %w", consensus.ErrUnsupported)
	}
	for _, id := range groups {
		err = errors.Join(err, retirer.RetireGroup(ctx, id))
	}
	return err
}

// clearStore removes the logs of a case, whose replicas have stopped. A full run would leave gigabytes behind.
func (cl *cluster) clearStore() {
	if !cl.described.OnStore() || !slices.ContainsFunc(cl.nodes, func(n *node) bool { return n.lives > 0 }) {
		return
	}
	if err := cl.retire(slices.Concat([]consensus.GroupID{consensus.Metadata}, cl.extra, cl.topics)...); err != nil {
		cl.t.log.Warn("the logs of a case stay in the store", "cluster_id", cl.id, "error", err)
	}
}

// openSnapshot opens the newest snapshot of the metadata. Like a broker, it tries again while a store is unreachable.
func openSnapshot(ctx context.Context, c consensus.Client) (consensus.SnapshotMeta, io.ReadCloser, error) {
	for {
		meta, r, err := c.Snapshot(ctx, consensus.Metadata)
		if !errors.Is(err, consensus.ErrStoreUnreachable) || ctx.Err() != nil {
			return meta, r, err
		}
		wait(ctx, 20*time.Millisecond)
	}
}
