package snapshot

import (
	"cmp"
	"sync"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/watched"
)

const (
	defaultRequestEntries = 10_000
	defaultRequestBytes   = 64 << 20
)

// Wish asks the host for a snapshot once the entries since the last snapshot reach the
// count or size in the group's tuning. The requested index stays fixed until a snapshot
// satisfies it. All methods may be called concurrently.
type Wish struct {
	entries, bytes uint64

	mu     sync.Mutex // serializes Update
	wanted watched.Value[uint64]
}

// NewWish returns a wish for a group with this tuning.
func NewWish(t consensus.GroupTuning) *Wish {
	return &Wish{
		entries: cmp.Or(t.SnapshotRequestEntries, defaultRequestEntries),
		bytes:   cmp.Or(t.SnapshotRequestBytes, defaultRequestBytes),
	}
}

// Get implements consensus.Group's SnapshotWanted.
func (w *Wish) Get() (minIndex uint64, changed <-chan struct{}) { return w.wanted.Get() }

// Update reevaluates the wish. Call it after committing entries and after storing a
// snapshot. It calls look under a lock to get the commit index, the newest snapshot's
// index (0 = none) and the bytes between them.
func (w *Wish) Update(look func() (committed, snapshot, bytes uint64)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	committed, snapshot, bytes := look()
	wanted, _ := w.wanted.Get()
	switch long := committed-snapshot >= w.entries || bytes >= w.bytes; {
	case committed <= snapshot || !long:
		w.wanted.Set(0)
	case wanted <= snapshot:
		w.wanted.Set(committed)
	}
}

// Wake wakes all waiters without changing the wish. Call it when the group closes.
func (w *Wish) Wake() { w.wanted.Wake() }
