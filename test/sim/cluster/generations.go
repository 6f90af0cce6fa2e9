package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/test/sim/shim"
)

// The limits of a switch are shorter than a real node's. A freeze may still outlast a broker's session.
const (
	prepareTimeout = 2 * time.Second
	freezeTimeout  = 2 * time.Second
	retryPause     = 500 * time.Millisecond
)

// generations is what a machine stores about the metadata log: a line of the config file, the
// chain's state, and the plugins' directories.
type generations struct {
	host int

	mu      sync.Mutex
	wished  *backend
	reloads uint64
	place
}

// place is the part of generations that is in the data directory.
type place struct {
	joinState   joinState
	incarnation string
	replicaID   uint64
	members     map[int32]string // an observer's sources
	first       *backend         // it keeps the configured port
	state       backendswitch.State
	directories map[uint64]*directory // by generation; nil once it is discarded
}

func (g *generations) load() (backendswitch.State, joinState) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.state, g.joinState
}

// address returns where a backend listens on this machine.
func (g *generations) address(b *backend) string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.addressLocked(b)
}

func (g *generations) addressLocked(b *backend) string {
	if b == g.first {
		return address(g.host, peerPort).String()
	}
	return address(g.host, b.port).String()
}

func (g *generations) store(s backendswitch.State) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.state = s
}

// edit changes the config file. A running broker does not notice.
func (g *generations) edit(wished *backend) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.wished = wished
}

// open returns a generation's directory. Only recovery cannot create it.
func (g *generations) open(generation backendswitch.Generation, mode consensus.OpenMode) (dir *directory, revived bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	dir, known := g.directories[generation.Number]
	if dir != nil || mode == consensus.OpenRecover {
		return dir, false
	}
	if mode == consensus.OpenJoin {
		generation.Members = nil
	}
	g.directories[generation.Number] = newDirectory(generation.Members)
	return g.directories[generation.Number], known
}

// tidy discards the directories that the state does not name.
func (g *generations) tidy() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, number := range slices.Collect(maps.Keys(g.directories)) {
		if !names(g.state, number) {
			g.directories[number] = nil
		}
	}
}

func names(s backendswitch.State, generation uint64) bool {
	return s.Current.Number == generation || s.Next != nil && s.Next.Number == generation || s.Previous != nil && s.Previous.Number == generation
}

// reload reads the config file, as at a start or after SIGHUP.
func (p *process) reload() {
	g := p.m.stored
	g.mu.Lock()
	defer g.mu.Unlock()
	g.reloads++
	wish := backendswitch.Wish{Backend: g.wished.name, Address: g.addressLocked(g.wished), Capabilities: capabilities, MaxMembers: maxMembers, Serial: g.reloads}
	if g.wished.defect.on(p.m, isMissing) {
		wish.Problem = "no such file or directory"
	}
	p.wish.Set(&wish)
}

// Wish implements backendswitch.Node.
func (p *process) Wish() (backendswitch.Wish, <-chan struct{}) {
	wish, changed := p.wish.Get()
	return *wish, changed
}

// Launch implements backendswitch.Node.
func (p *process) Launch(ctx context.Context, g backendswitch.Generation, mode consensus.OpenMode) (backendswitch.Backend, error) {
	m, b := p.m, p.m.c.plan.backend(g.Backend)
	startup := m.pluginSyncs.delay(m.c.plan.crawl) + m.c.seed.latency(b.startup, m.host, int(g.Number))
	if b.defect.on(m, hangsAtStart) {
		startup = time.Hour
	}
	sleep.For(ctx, startup)
	shim.Yield()
	switch {
	case ctx.Err() != nil || p.alive.Err() != nil:
		return nil, context.Canceled
	case b.defect.on(m, doesNotStart):
		return nil, errors.New("exit status 78")
	case slices.ContainsFunc(m.c.quorum.of(m), func(other *plugin) bool { return other.backend == b }):
		return nil, syscall.EADDRINUSE
	}
	if b.name == databaseBackend {
		return p.launchOnDatabase(ctx, g)
	}
	dir, revived := m.stored.open(g, mode)
	if dir == nil {
		return nil, fmt.Errorf("recover generation %d: %w", g.Number, consensus.ErrDataIncompatible)
	}
	if revived {
		m.c.history.violate(logsStayDiscarded, anyPartition, "%v creates generation %d again, and has forgotten its votes and entries", m, g.Number)
	}
	return m.c.quorum.launch(p, b, g.Number, dir), nil
}

// Save implements backendswitch.Node. A fault may strike before the state is durable, or before the directories are discarded.
func (p *process) Save(s backendswitch.State) (err error) {
	defer func() { p.unsaved.Store(err != nil) }()
	m := p.m
	before, _ := m.stored.load()
	step := stepOfSave(before, s)
	survives := func(at moment) bool {
		if p.alive.Err() == nil {
			m.c.reached(point{step, at}, m)
		}
		sleep.For(p.alive, m.drive.delay(m.c.plan.crawl)+m.c.seed.latency(syncLatency, m.host, int(at)))
		shim.Yield()
		return p.alive.Err() == nil && m.drive.Fail("sync", "") == nil
	}
	if !survives(saving) {
		return syscall.EIO
	}
	m.stored.store(s)
	m.c.trace.add(m.String(), anyPartition, "saves %s: generation %d is current, %d the highest", step, s.Current.Number, s.Highest)
	if b := m.c.plan.backend(s.Current.Backend); b.defect.kind != "" {
		m.c.history.violate(badBackendFails, anyPartition, "%v has switched to a backend that %v", m, b.defect)
	}
	if !survives(saved) {
		return syscall.EIO
	}
	for _, running := range m.c.quorum.of(m) {
		if !names(s, running.generation) {
			m.c.history.violate(logsStayDiscarded, anyPartition, "%v discards the directory of %v, which still runs", m, running)
		}
	}
	m.stored.tidy()
	return nil
}

func stepOfSave(before, after backendswitch.State) string {
	switch {
	case after.Next != nil:
		return backendswitch.StepPrepare
	case after.Previous != nil:
		return backendswitch.StepBegin
	case before.Previous != nil:
		return backendswitch.StepRetire
	case before.Next != nil:
		return stepAbort
	default:
		return "its state"
	}
}
