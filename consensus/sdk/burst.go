package sdk

import (
	"sync"
	"time"

	"github.com/quorate/quorate/consensus"
)

const (
	// burstBytes is how much must be delivered before a forced garbage collection is
	// worthwhile.
	burstBytes = 64 << 10
	// burstOver is the idle time that ends a burst.
	burstOver = time.Second
)

// burst detects large deliveries to subscribers, such as the log at startup or an update
// of every partition. An otherwise idle runtime would keep that memory for minutes. All subscriptions
// share one, as they share the heap. It is safe for concurrent use.
type burst struct {
	mu       sync.Mutex
	bytes    int
	last     time.Time
	headroom headroom
}

// sent counts delivered entries. A pause resets a count that is below burstBytes.
func (b *burst) sent(entries []consensus.Entry) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.bytes < burstBytes && time.Since(b.last) >= burstOver {
		b.bytes = 0
	}
	size := dataBytes(entries)
	b.bytes, b.last = b.bytes+size, time.Now()
	b.headroom.sent(size, b.last)
}

// wait returns how long until the burst is over, or 0 if there is none.
func (b *burst) wait() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.bytes < burstBytes {
		return 0
	}
	return max(burstOver-time.Since(b.last), time.Millisecond)
}

// over reports whether a burst has ended, once per burst. It drops the headroom, so that the caller can free it.
func (b *burst) over() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.bytes < burstBytes || time.Since(b.last) < burstOver {
		return false
	}
	b.bytes, b.headroom = 0, headroom{}
	return true
}
