package compare

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/lab/netdelay"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest/faultproxy"
	"github.com/quorate/quorate/consensus/consensustest/ports"
	"github.com/quorate/quorate/consensus/host"
)

const replicas = 3

// group is the replicas of a backend, driven as brokers drive them but without brokers.
type group struct {
	clients []consensus.Client
	pids    []int // plugin pids; empty for an in-process backend
	stops   []func() error
	network *faultproxy.Network // nil without proxies
	line    *netdelay.Line      // nil without a distance

	leader   consensus.Client
	term     uint64
	sequence uint64

	witness *witness
}

// layout says where a group keeps its data, and how its replicas are connected.
type layout struct {
	dir      string
	members  int
	proxies  bool
	distance netdelay.Layout // implies proxies
}

// startGroup starts the replicas. It does not wait for a leader.
func (s Source) startGroup(ctx context.Context, c Contender, l layout, seed uint64) (g *group, err error) {
	reserved, err := ports.Reserve(l.members)
	if err != nil {
		return nil, err
	}
	g = &group{stops: []func() error{reserved.Release}, witness: newWitness(l.members, seed)}
	defer func() {
		if err != nil {
			err = errors.Join(err, g.stop())
		}
	}()
	members, listening := make([]consensus.Member, l.members), map[uint64]string{}
	for i := range members {
		members[i] = consensus.Member{ReplicaID: uint64(i + 1), BrokerID: int32(i + 1), Address: fmt.Sprintf("127.0.0.1:%d", reserved.Numbers[i]), Role: consensus.Voter}
		listening[members[i].ReplicaID] = members[i].Address
	}
	if l.proxies || !l.distance.IsZero() {
		launched := make(chan struct{})
		defer close(launched)
		if err := errors.Join(g.connect(listening, c.InProcess, launched), g.delay(l)); err != nil {
			return g, err
		}
		for i, m := range members {
			members[i].Address = g.network.Address(m.ReplicaID, m.ReplicaID)
		}
	}
	var options []byte
	if len(c.launch.Options) > 0 {
		if options, err = json.Marshal(c.launch.Options); err != nil {
			return g, err
		}
	}
	cluster := "compare-" + uuid.NewString() // a store would find an earlier round's log under a fixed id (rule E2)
	for _, m := range members {
		start := consensus.StartConfig{
			ClusterID: cluster, ReplicaID: m.ReplicaID, BrokerID: m.BrokerID, SessionID: uuid.NewString(),
			DataDir: filepath.Join(l.dir, fmt.Sprint(m.ReplicaID), "data"),
			Peer:    consensus.PeerEndpoint{Listen: listening[m.ReplicaID], Advertise: m.Address},
			Timing:  consensus.DefaultTiming(),
			Options: options,
		}
		if err := os.MkdirAll(start.DataDir, 0o700); err != nil {
			return g, err
		}
		groups := []consensus.GroupSpec{{ID: consensus.Metadata, Name: "metadata", Mode: consensus.OpenBootstrap, Members: g.seenBy(m.ReplicaID, members), Tuning: consensus.GroupTuning{RetainEntries: 2000}}}
		if err := g.add(ctx, s, c, start, groups); err != nil {
			return g, fmt.Errorf("start replica %d: %w", m.ReplicaID, err)
		}
	}
	if c.onStore() {
		g.stops = append(g.stops, func() error { return g.leaveStore(ctx) })
	}
	watching, stop := context.WithCancel(ctx)
	var watches errgroup.Group
	for n, client := range g.clients {
		watches.Go(func() error { return g.witness.watch(watching, n, client) })
	}
	g.stops = append(g.stops, func() error { stop(); return watches.Wait() })
	return g, nil
}

// add starts one replica: either in its own process or in this process.
func (g *group) add(ctx context.Context, s Source, c Contender, start consensus.StartConfig, groups []consensus.GroupSpec) error {
	if c.InProcess {
		client, stop, err := host.InProcess(ctx, s.BuiltIn[c.Backend](), start, groups)
		if err != nil {
			return err
		}
		g.clients = append(g.clients, client)
		g.stops = append(g.stops, func() error { stop(); return nil })
		return nil
	}
	spec := host.Spec{Name: c.Backend, RunDir: filepath.Dir(start.DataDir), Start: start, Groups: groups, Supervision: c.launch.Supervision()}
	if c.Path != "" {
		spec.Name, spec.Path, spec.Args, spec.Env = host.External, c.Path, c.launch.Args, c.launch.Env
		spec.Lines = c.launch.Lines
	}
	h, err := host.Launch(ctx, spec, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	ended := make(chan error, 1)
	go func() { ended <- h.Run(running) }()
	g.clients, g.pids = append(g.clients, h), append(g.pids, h.Health().PID)
	g.stops = append(g.stops, func() error { stop(); return <-ended })
	return nil
}

// stop stops the replicas in reverse order and releases their ports.
func (g *group) stop() error {
	var errs []error
	for _, stop := range slices.Backward(g.stops) {
		errs = append(errs, stop())
	}
	g.stops = nil
	return errors.Join(errs...)
}

// elect waits until a replica is the leader and ready for proposals.
func (g *group) elect(ctx context.Context) error {
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for {
		for _, c := range g.clients {
			if l, _ := c.LeaderFor(consensus.Metadata); l.Role == consensus.LeaderReady {
				if g.leader != c || g.term != l.Term {
					g.leader, g.term, g.sequence = c, l.Term, 0
				}
				return nil
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return fmt.Errorf("wait for a leader among %d replicas: %w", len(g.clients), ctx.Err())
		}
	}
}

// next returns the next proposal and its serial number.
func (g *group) next(size int) (p consensus.Proposal, serial uint64) {
	g.sequence++
	data, serial := g.witness.nextProposal(size)
	return consensus.Proposal{Group: consensus.Metadata, Term: g.term, Sequence: g.sequence, Data: data}, serial
}
