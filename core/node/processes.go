package node

import (
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/quorate/quorate/core/cluster/chain"
	"github.com/quorate/quorate/core/node/configs"
)

// process is a backend from before its launch until it has stopped.
type process struct {
	chain.Generation
	listen, advertise string // empty: it has no peers
	// configured is the backend's section that the process was started with.
	configured atomic.Pointer[configs.Backend]
}

// processes are the backends that a node runs. The methods may be called concurrently.
type processes struct {
	mu    sync.Mutex
	slots []*process // nil: free
}

// add registers p and returns the directory for its socket, below runDir. A plugin that starts or stops clears its
// directory, so no two share one. Directories are reused, so that switches leave nothing behind.
func (ps *processes) add(p *process, runDir string) string {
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

func (ps *processes) remove(p *process) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if slot := slices.Index(ps.slots, p); slot >= 0 {
		ps.slots[slot] = nil
	}
}

func (ps *processes) find(match func(*process) bool) (*process, bool) {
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
	_, ok := ps.find(func(*process) bool { return true })
	return ok
}

func (ps *processes) listeningAt(address string) (*process, bool) {
	return ps.find(func(p *process) bool { return configs.Overlap(p.listen, address) })
}
