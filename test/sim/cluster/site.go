package cluster

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/consensus/sdk/watched"
	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/stalediskguard"
	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/replication/loglet"
	"github.com/quorate/quorate/core/sleep"
)

// copyPause is the time between two writes of a node's copy of the metadata, as in package recoverysnapshot.
const copyPause = time.Second

// site is what a machine has in addition in the series of Histories: a database, a clock of its own, and a copy of the metadata.
type site struct {
	database     atomic.Pointer[database] // the one that it reaches
	databaseDown *atomic.Bool             // shared by all machines
	skew         time.Duration            // of its clock, as far as restores and copies read it
	// unleased makes the broker lead on the database without a majority, as release 06776868 does.
	unleased atomic.Bool

	serving atomic.Pointer[process]   // the latest one that has got as far as running its broker; nil once that has ended
	arrived atomic.Pointer[time.Time] // when its plugins last began to use a database
	image   watched.Value[*metadata.Image]
	kept    atomic.Pointer[metadataCopy]

	mu           sync.Mutex
	plugins      []*databasePlugin
	bootstrapped string // the incarnation whose metadata log it has opened last
}

// metadataCopy stands for the file metadata.qa. Like a plugin's directory, it is durable at once.
type metadataCopy struct {
	image   *metadata.Image
	written time.Time
}

func (s *site) now() time.Time { return time.Now().Add(s.skew) }

func (s *site) adopt(d *databasePlugin) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.plugins = append(slices.DeleteFunc(s.plugins, func(old *databasePlugin) bool { return old.life.Err() != nil }), d)
}

// reach gives the machine another database. With reload its plugins restart, as for a new URL. Otherwise the name that they
// know now leads there.
func (s *site) reach(d *database, reload bool) {
	s.database.Store(d)
	s.arrived.Store(new(time.Now()))
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.plugins {
		if reload {
			p.reload()
		}
	}
}

// runs reports whether the machine's broker can answer its peers.
func (s *site) runs() bool {
	p := s.serving.Load()
	return p != nil && p.alive.Err() == nil && !p.Paused()
}

// runBroker does what a real node does around its broker. No auditor watches, because that knows only one history.
func (s *site) runBroker(ctx context.Context, p *process, n *node.Node, replica broker.MetadataLog) error {
	s.image.Set(nil)
	replica.Client, replica.Topics, replica.Copy = replica.Chain, databaseNode{topicNode{p}}, s.image.Set
	s.arrived.Store(new(time.Now()))
	s.serving.Store(p)
	defer s.serving.Store(nil)

	copying, stop := context.WithCancel(p.alive)
	var keeper sync.WaitGroup
	keeper.Go(func() { s.keepCopy(copying, p) })
	defer keeper.Wait()
	defer stop()

	err := n.RunBroker(ctx, replica)
	if errors.Is(err, consensus.ErrAheadOfLog) && replica.Describe().OnStore() {
		return stalediskguard.StoreWentBack(databaseBackend, replica.Identity.Applied().Index)
	}
	return err
}

// keepCopy follows the broker's images until ctx ends, and then saves the last one unless the process was killed.
func (s *site) keepCopy(ctx context.Context, p *process) {
	for stopping := false; !stopping && p.alive.Err() == nil; {
		stopping = ctx.Err() != nil
		img, changed := s.image.Get()
		if kept := s.kept.Load(); img != nil && (kept == nil || img.Index > kept.image.Index) {
			s.kept.Store(&metadataCopy{img, s.now()})
			sleep.For(ctx, copyPause)
			continue
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// hasNotCopiedTopics reports whether the machine's copy of the metadata lacks the last topic that a saga creates.
func (m *machine) hasNotCopiedTopics() bool {
	kept := m.site.kept.Load()
	if kept == nil {
		return true
	}
	_, found := kept.image.Topic(ledgerTopic)
	return !found
}

// applied returns how far the machine's identity file says that it has applied the metadata log.
func (m *machine) applied() (stalediskguard.Applied, error) {
	g := m.stored
	return stalediskguard.AppliedIn(m.drive, dataDir, stalediskguard.Local{Replica: g.replicaID, Incarnation: g.incarnation, Backend: g.state.Current.Backend})
}

// launchOnDatabase opens the metadata log in the machine's database, once that answers.
func (p *process) launchOnDatabase(ctx context.Context, g backendswitch.Generation) (backendswitch.Backend, error) {
	s := p.m.site
	spec := consensus.GroupSpec{ID: consensus.Metadata, Mode: consensus.OpenBootstrap, Members: g.Members}
	if s.bootstrapped == p.founding {
		spec.Mode = consensus.OpenRecover
		if err := p.probeDatabase(ctx); err != nil {
			return nil, err
		}
	}
	d, err := p.openMetadataLog(ctx, spec)
	if err != nil {
		return nil, err
	}
	s.bootstrapped = p.founding
	return d, nil
}

// probeDatabase is like backend.ProbeStore.
func (p *process) probeDatabase(ctx context.Context) error {
	applied, err := p.m.applied()
	if err != nil {
		return err
	}
	reader, err := p.openMetadataLog(ctx, consensus.GroupSpec{ID: consensus.Metadata, Mode: consensus.OpenJoin})
	if err != nil {
		return err
	}
	defer reader.shutDown()
	return applied.Check(ctx, reader)
}

func (p *process) openMetadataLog(ctx context.Context, spec consensus.GroupSpec) (*databasePlugin, error) {
	d, err := p.newDatabasePlugin("")
	if err != nil {
		return nil, err
	}
	err = d.OpenGroup(ctx, spec)
	for errors.Is(err, consensus.ErrStoreUnreachable) && sleep.For(ctx, databasePause) {
		err = d.OpenGroup(ctx, spec)
	}
	return d, err
}

// databaseNode is a topicNode that offers only the backend on the database. The directories of its groups have only labels.
type databaseNode struct{ topicNode }

func (n databaseNode) Offers() ([]metadata.Offer, <-chan struct{}) {
	address := carrierAddress(n.m.host, n.m.c.plan.backend(databaseBackend))
	return []metadata.Offer{{Backend: databaseBackend, Address: address, MaxGroups: maxGroups}}, nil
}

func (n databaseNode) Launch(ctx context.Context, _ string) (loglet.Backend, error) {
	if !sleep.For(ctx, n.m.c.seed.latency(20*time.Millisecond, n.m.host)) {
		return nil, ctx.Err()
	}
	d, err := n.newDatabasePlugin(datadir.TopicsMark)
	if err != nil {
		return nil, err
	}
	return d, n.record(func() { n.m.groups.create(databaseBackend) })
}

func (databaseNode) OnStore(context.Context, string) bool { return true }

func (databaseNode) Salvager(string) loglet.Salvager {
	return func(consensus.GroupID, loglet.Sink) error { return host.ErrLiveStore }
}

// create makes a backend's directory, unless it exists.
func (s *groupStore) create(backend string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.groups[backend] == nil {
		s.groups[backend] = map[consensus.GroupID]*directory{}
	}
}
