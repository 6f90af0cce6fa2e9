package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/core/replication/loglet"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/test/sim/shim"
)

// A saga is a run of the series of Histories. Each of its episodes begins and ends with a whole cluster.
type saga struct {
	episodes []episode
	// metadataOnDatabase and transactionsOnDatabase say what else the database carries at first, besides a topic.
	metadataOnDatabase, transactionsOnDatabase bool
	skewed                                     bool // the machines' clocks differ
}

// episode is one way in which the nodes come to see different histories.
type episode struct {
	text string
	play func(*narrator, context.Context)
}

// The gate runs every fifth seed, so the number of episodes must not be a multiple of five.
var episodes = []episode{
	{"the store goes back", (*narrator).goBack},
	{"the store is copied", (*narrator).copyDatabase},
	{"a node is left out", (*narrator).leaveOneOut},
	{"the store goes back behind a lone leader", (*narrator).goBackBehindLeader},
	{"two nodes are left out", (*narrator).leaveTwoOut},
	{"a node misses a trim", (*narrator).missTrim},
	{"the store dies", (*narrator).loseDatabase},
	{"a node without a lease continues the store", (*narrator).continueWithoutLease},
	{"a group's offsets are left out", (*narrator).leaveOffsetsOut},
}

// In the hidden episodes, only the partitions show that there are two histories. They need the metadata on the database.
var hiddenEpisodes = []episode{
	{"a lone node leaves no trace in the metadata", (*narrator).continueUnnoticed},
	{"a lone node leaves no trace in the metadata", (*narrator).continueUnnoticed},
	{"a compaction hides other records", (*narrator).compactOtherRecords},
}

// In the returning episodes, a replica returns with records that its node takes for the cluster's. They need the metadata on the
// database too.
var returningEpisodes = []episode{
	{"the store loses a change of the ISR", (*narrator).loseShrink},
	{"a replica returns with other records", (*narrator).returnWithOtherRecords},
}

// In these episodes, a returning replica has the only copy of a record. They need the metadata on the database too.
var loneHolderEpisodes = []episode{
	{"a lone holder is overtaken", (*narrator).overtakeHolder},
	{"a lone holder is replaced while it is down", (*narrator).moveFromStoppedHolder},
	{"a lone holder is replaced while it is cut off", (*narrator).moveFromCutOffHolder},
}

// sagaOf takes the first episodes in turn.
func sagaOf(s seed) saga {
	r := s.stream("saga")
	g := saga{
		episodes:           []episode{episodes[int(s)%len(episodes)]},
		metadataOnDatabase: r.IntN(2) == 0, transactionsOnDatabase: r.IntN(2) == 0, skewed: r.IntN(5) == 0,
	}
	if r.IntN(5) == 0 {
		g.episodes = append(g.episodes, oneOf(r, episodes...))
	}
	if r.IntN(8) == 0 {
		g.episodes[0], g.metadataOnDatabase = oneOf(r, hiddenEpisodes...), true
	}
	if r.IntN(10) == 0 {
		g.episodes[0], g.metadataOnDatabase = oneOf(r, returningEpisodes...), true
	}
	if r.IntN(10) == 0 {
		g.episodes = slices.Insert(g.episodes, 0, episode{"a topic moves onto the store on slow disks", (*narrator).moveOntoStoreSlowly})
	}
	if r.IntN(12) == 0 {
		g.episodes[0], g.metadataOnDatabase = oneOf(r, loneHolderEpisodes...), true
	}
	return g
}

// String returns the description that -only searches.
func (g saga) String() string {
	var parts []string
	for _, e := range g.episodes {
		parts = append(parts, e.text)
	}
	if g.metadataOnDatabase {
		parts = append(parts, "with metadata on the store")
	} else {
		parts = append(parts, "with metadata on Raft")
	}
	if g.transactionsOnDatabase {
		parts = append(parts, "with transactions on the store")
	}
	if g.skewed {
		parts = append(parts, "with skewed clocks")
	}
	return strings.Join(parts, ", ")
}

// plan returns the settings and the backends: one of the model of Raft, and the one on the database.
func (g saga) plan(s seed, r *rand.Rand) plan {
	usual := planWithoutMoves(s)
	raft, onDatabase := usual.backends[0], &backend{name: databaseBackend, port: peerPort + 900, startup: 20 * time.Millisecond}
	raft.latency, raft.election, raft.startup = 5*time.Millisecond, 150*time.Millisecond, 10*time.Millisecond
	p := plan{founders: brokers, settings: usual.settings, segmentBytes: usual.segmentBytes, backends: []*backend{raft, onDatabase}}
	if g.metadataOnDatabase {
		p.backends = []*backend{onDatabase, raft}
	}
	if g.transactionsOnDatabase {
		p.settings[replicationSetting] = databaseBackend
	}
	p.settings["min.insync.replicas"] = "2"
	p.settings["transaction.state.log.replication.factor"] = "3"
	p.settings["transaction.forgotten.check.interval.ms"] = "500"
	limits := loglet.DefaultConfig()
	limits.CheckpointInterval = oneOf(r, time.Second, limits.CheckpointInterval)
	limits.MaxLagTime = oneOf(r, longestLag, limits.MaxLagTime)
	p.moves.limits = &limits
	p.settings["offsets.topic.replication.factor"] = oneOf(r, "1", "2", "3", "3")
	return p
}

// Histories is like Run, for the series in which a store goes back or is copied, nodes are left out, and restores are repeated.
func Histories(ctx context.Context, number uint64, w io.Writer, verbose bool) error {
	slog.SetDefault(slog.New(slog.DiscardHandler))                          // the backend on the database logs there
	sleep.For(ctx, time.Until(time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC))) // a restore refuses the bubble's year 2000
	defer sleep.For(ctx, patience)                                          // the plugins of killed brokers end unobserved
	s := seed(number)
	g, r := sagaOf(s), s.stream("sites")
	p := g.plan(s, r)
	shim.InPlaceBytes = 0
	ctx, abort := context.WithCancelCause(ctx)
	c := &cluster{seed: s, plan: p, trace: &trace{began: time.Now()}, history: newHistory(abort), net: newNetwork(s, p)}
	c.quorum, c.auditor = &quorum{net: c.net, trace: c.trace}, newAuditor(c)
	c.trace.add("plan", anyPartition, "seed %d: %v; segments of %s bytes, %v, %+v", s, g, p.segmentBytes, p.settings, *p.moves.limits)

	n := newNarrator(ctx, c, g)
	var running sync.WaitGroup
	for host := 1; host <= p.founders; host++ {
		m := newMachine(c, host)
		m.site = &site{databaseDown: &n.databaseDown}
		m.site.reach(n.database, false)
		if g.skewed {
			m.site.skew = between(r, -time.Minute, time.Minute)
		}
		m.spoiled.Store(true) // it may refuse to start, or stop applying a loglet
		c.machines = append(c.machines, m)
		running.Go(func() { m.run(ctx) })
	}
	running.Go(func() { n.chronicle.watchMajorities(ctx) })
	n.tell(ctx)
	err := context.Cause(ctx)
	if _, violated := errors.AsType[*violation](err); verbose || violated {
		c.trace.print(w, anyPartition)
	}
	abort(nil)
	running.Wait()
	if !verbose {
		c.trace.printWarnings(w)
	}
	return err
}

func hostsOf(machines []*machine) string {
	var hosts []int
	for _, m := range machines {
		hosts = append(hosts, m.host)
	}
	return fmt.Sprint(hosts)
}
