package backend

import (
	"context"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/node/configs"
)

// member is the backend of one generation, from before its launch until it has stopped.
type member struct {
	backendswitch.Generation
	listen, advertise string // empty: it has no peers
	// configured is the backend's section that the process was started with.
	configured atomic.Pointer[configs.Backend]
}

// processes are the backends that a node runs. The methods may be called concurrently.
type processes struct {
	mu    sync.Mutex
	slots []*member // nil: free
}

// add registers p and returns the directory for its socket, below runDir. A plugin that starts or stops clears its
// directory, so no two share one. Directories are reused, so that switches leave nothing behind.
func (ps *processes) add(p *member, runDir string) string {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	slot := slices.Index(ps.slots, nil)
	if slot < 0 {
		slot, ps.slots = len(ps.slots), append(ps.slots, nil)
	}
	if ps.slots[slot] = p; slot == 0 {
		return runDir
	}
	return filepath.Join(runDir, strconv.Itoa(slot))
}

func (ps *processes) remove(p *member) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if slot := slices.Index(ps.slots, p); slot >= 0 {
		ps.slots[slot] = nil
	}
}

func (ps *processes) find(match func(*member) bool) (*member, bool) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for _, p := range ps.slots {
		if p != nil && match(p) {
			return p, true
		}
	}
	return nil, false
}

func (ps *processes) any() bool {
	_, ok := ps.find(func(*member) bool { return true })
	return ok
}

func (ps *processes) listeningAt(address string) (*member, bool) {
	return ps.find(func(p *member) bool { return configs.Overlap(p.listen, address) })
}

// metadataProcess is a backend that has been launched for the metadata log.
type metadataProcess struct {
	backendswitch.Backend // process, without the methods that only topics use

	process   *process
	addresses []string
	moved     relocation
	stopped   func()
}

// Addresses implements rediscovery.Backend.
func (m metadataProcess) Addresses() []string { return m.addresses }

// LacksAddress implements rediscovery.Relocated.
func (m metadataProcess) LacksAddress() bool { return m.moved.outdated() }

// Redirect implements rediscovery.Backend.
func (m metadataProcess) Redirect(ctx context.Context, g consensus.GroupID, members []consensus.Member) error {
	if h, ok := m.process.plugin.(*host.Host); ok {
		return h.Redirect(ctx, g, m.moved.atRedirect(members))
	}
	return consensus.ErrUnsupported
}

// Restart implements backendswitch.Restarter.
func (m metadataProcess) Restart(why error) { m.process.Restart(why) }

// RetireGroup implements backendswitch.Retirer.
func (m metadataProcess) RetireGroup(ctx context.Context, g consensus.GroupID) error {
	return m.process.RetireGroup(ctx, g)
}

// Run implements backendswitch.Backend.
func (m metadataProcess) Run(ctx context.Context) error {
	defer m.stopped()
	return m.process.Run(ctx)
}
