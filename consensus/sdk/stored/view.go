package stored

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/snapshot"
	"github.com/quorate/quorate/consensus/sdk/watched"
)

// view is what a replica has seen of its log. Its methods may be called concurrently.
type view struct {
	head  watched.Value[*head]  // the newest; it has no version until one has been read
	saved watched.Value[uint64] // the index of the newest snapshot that this replica has saved or found
	wish  *snapshot.Wish
	// damage is what this replica has last found to be missing in the store, or nil.
	damage atomic.Pointer[damage]

	mu      sync.Mutex // orders the changes of head and saved
	changed time.Time  // when head last changed
}

func newView(tuning consensus.GroupTuning) *view {
	v := &view{wish: snapshot.NewWish(tuning)}
	v.head.Set(&head{first: 1})
	return v
}

func (v *view) seen() *head {
	h, _ := v.head.Get()
	return h
}

// observe publishes h, unless another call has overtaken the one that returned it. before was the newest head when that
// call began.
func (v *view) observe(h, before *head) {
	v.mu.Lock()
	defer v.mu.Unlock()
	seen := v.seen()
	// If nothing has overtaken h, a lower counter means that the store has lost only renewals, which does no harm.
	overtaken := seen != before && h.last <= seen.last && h.counter <= seen.counter
	if overtaken || h.version == seen.version || h.lacks(seen.end()) {
		return
	}
	v.head.Set(h)
	v.changed = time.Now()
	v.updateWish()
}

// unchangedFor returns for how long h had been the newest head at the given time, or 0 if it is not the newest.
func (v *view) unchangedFor(h *head, at time.Time) time.Duration {
	v.mu.Lock()
	defer v.mu.Unlock()
	if h.version != v.seen().version {
		return 0
	}
	return at.Sub(v.changed)
}

func (v *view) noteSnapshot(index uint64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	saved, _ := v.saved.Get()
	v.saved.Set(max(saved, index))
	v.updateWish()
}

func (v *view) snapshotIndex() uint64 {
	saved, _ := v.saved.Get()
	return max(saved, v.seen().snapshot)
}

// noteDamage asks the host for a snapshot that replaces missing values. nil withdraws the request.
func (v *view) noteDamage(found *damage) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.damage.Store(found)
	v.updateWish()
}

// damageProblem returns which value is missing in the store, until a snapshot has replaced it.
func (v *view) damageProblem() error {
	if found := v.damage.Load(); found != nil && v.snapshotIndex() < found.snapshot {
		return found.why
	}
	return nil
}

func (v *view) updateWish() {
	v.wish.Update(func() (committed, snapshot, bytes uint64) {
		h, newest := v.seen(), v.snapshotIndex()
		if found := v.damage.Load(); found != nil && newest < found.snapshot && found.snapshot <= h.last {
			return h.last, newest, math.MaxUint64 // a snapshot is due, however short the log is
		}
		if newest > h.snapshot {
			return h.last, newest, 0 // the head still counts from an older snapshot
		}
		return h.last, newest, h.bytes
	})
}
