package hashicorpraft

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/durablefs"
)

// firstIndex is the index of a new group's initial configuration.
const firstIndex = 1

// openGroup recovers the group's log and snapshot and starts the library on them.
func openGroup(b *backend, spec consensus.GroupSpec) (*group, error) {
	g := newGroup(b, spec)
	if err := g.recover(); err != nil {
		return nil, errors.Join(err, g.closeFiles())
	}
	if err := g.launch(); err != nil {
		return nil, errors.Join(err, g.closeFiles())
	}
	return g, nil
}

func (g *group) recover() error {
	logDir := filepath.Join(g.dir, logFolder)
	_, err := os.Stat(logDir)
	switch {
	case err != nil && !errors.Is(err, os.ErrNotExist):
		return err
	case err != nil && g.spec.Mode == consensus.OpenRecover:
		return fmt.Errorf("%w: there is no data to recover in %s", consensus.ErrGroupNotFound, g.dir)
	}
	if err := os.MkdirAll(logDir, 0o700); err != nil {
		return err
	}
	if err := durablefs.Sync(g.dir); err != nil {
		return err
	}
	if err := durablefs.Sync(g.b.cfg.DataDir); err != nil {
		return err
	}
	w, err := g.b.openLog(g.dir, g.b.options.of(g.spec.ID))
	if err != nil {
		return err
	}
	g.store = &store{wal: w, fatal: g.b.fatal, syncer: newSyncer(w, g.leadsVoters)}
	if g.snapshots, err = openSnapshots(filepath.Join(g.dir, "snapshots")); err != nil {
		return err
	}
	g.snapshots.installed, g.snapshots.received = g.installed, g.turned
	if err := g.snapshots.cover(g.store); err != nil {
		return err
	}
	g.commit.Set(g.store.snapshotIndex())
	if err := errors.Join(g.store.recoverMembers(), g.store.recoverMark()); err != nil {
		return err
	}
	if err := g.bootstrap(); err != nil {
		return err
	}
	return g.checkSelf()
}

// checkSelf fails if the configuration lists this replica under a different broker id,
// because the library would not recognize itself.
func (g *group) checkSelf() error {
	server, known := serverOf(g.store.configuration().Configuration, g.b.cfg.ReplicaID)
	if known && server.ID != g.self {
		return fmt.Errorf("%w: the configuration lists this replica as %s, not %s", consensus.ErrDataIncompatible, server.ID, g.self)
	}
	return nil
}

// bootstrap writes the first entry, the members, into an empty log. The library's own bootstrap would be stuck after a
// crash between its two writes.
func (g *group) bootstrap() error {
	last, err := g.store.LastIndex()
	if err != nil || last > 0 || g.store.snapshotIndex() > 0 {
		return err
	}
	switch g.spec.Mode {
	case consensus.OpenRecover:
		return fmt.Errorf("%w: the log in %s is empty", consensus.ErrGroupNotFound, g.dir)
	case consensus.OpenJoin:
		return nil
	}
	var c raft.Configuration
	for _, m := range g.spec.Members {
		if m.ReplicaID == consensus.NoLeader || m.Role != consensus.Voter {
			return fmt.Errorf("%w: an initial member must be a voter with an id: %+v", consensus.ErrInvalidArgument, m)
		}
		address := m.Address
		if m.ReplicaID == g.b.cfg.ReplicaID {
			address = g.b.streams.Addr().String()
		}
		c.Servers = append(c.Servers, raft.Server{ID: serverID(m.ReplicaID, m.BrokerID), Address: raft.ServerAddress(address)})
	}
	if len(c.Servers) == 0 {
		return fmt.Errorf("%w: a new group needs members", consensus.ErrInvalidArgument)
	}
	return g.store.StoreLog(&raft.Log{Index: firstIndex, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(c)})
}

// launch starts the library and the group's goroutines.
func (g *group) launch() error {
	log := logger{to: g.log, terse: g.forTopics()}
	g.book = g.addresses()
	suspected := make(suspicion, 1)
	layer := g.b.streams.open(g.spec.ID, g.book.owner, suspected.raise)
	layer.book.Store(&g.book)
	network := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		ServerAddressProvider: g.book, Logger: log, Stream: layer, MaxPool: maxPool, MaxRPCsInFlight: maxInFlight,
		Timeout: rpcTimeout(g.b.cfg.Timing), MsgpackUseNewTimeFormat: true,
	})
	g.transport = newTransport(network, g.self, layer, g.peers, g, g.b.cfg.Timing.ElectionTimeout)
	cfg := raftConfig(g.b.cfg, g.b.options)
	cfg.Logger = log
	r, err := raft.NewRaft(cfg, counter{g.advance}, g.store, g.store, g.snapshots, g.transport)
	if err != nil {
		return fmt.Errorf("start raft: %w", errors.Join(err, g.transport.Close()))
	}
	g.raft = r
	g.transport.inbox.raft.Store(r)
	g.assemble(suspected)
	g.watcher.prime()
	g.running.Go(g.watcher.watch)
	g.running.Go(g.pulse)
	g.running.Go(func() { g.store.syncDeferred(g.stopWatch) })
	g.running.Go(func() { g.proposer.submit(r) })
	g.running.Go(g.failover.replaceDeadLeaders)
	go g.proposer.complete() // may be stuck in a future that is never answered; see close
	return nil
}

// assemble builds the parts that need the running library. The library calls none of them.
func (g *group) assemble(suspected suspicion) {
	timing, replica := g.b.cfg.Timing, g.b.cfg.ReplicaID
	g.watcher = &leaderWatch{
		raft: g.raft, store: g.store, leadership: &g.leadership, timing: timing, stop: g.stopWatch,
		replica: replica, commit: &g.commit, advance: g.advance, observed: make(chan raft.Observation, 16),
	}
	g.failover = &failover{
		raft: g.raft, store: g.store, leadership: &g.leadership, timing: timing, stop: g.stopWatch,
		replica: replica, group: g.spec.ID, forTopics: g.forTopics(), streams: g.b.streams, layer: g.transport.layer,
		transport: g.transport, book: g.book, normal: g.raft.ReloadableConfig(), suspected: suspected, log: g.log,
	}
	g.roster = &roster{
		raft: g.raft, store: g.store, leadership: &g.leadership, timing: timing, stop: g.stopWatch,
		gate: g.transport.gate, probeLoop: g.probeLoop, changing: make(chan struct{}, 1),
	}
	g.handover = &handover{
		raft: g.raft, store: g.store, leadership: &g.leadership, timing: timing, stop: g.stopWatch,
		self: g.self, peers: g.peers, proposer: g.proposer,
	}
}
