package queue

import (
	"fmt"
	"sync"

	"github.com/quorate/quorate/consensus"
)

// Budget limits the proposals in flight by count and by size (rule P6). A replicated
// backend needs it because a proposal holds memory after it has left the queue, until a
// quorum responds. All methods may be called concurrently, and none blocks.
type Budget struct {
	limits consensus.Limits

	mu           sync.Mutex
	count, bytes uint64
}

// NewBudget returns a budget that enforces the backend's advertised limits.
func NewBudget(limits consensus.Limits) *Budget { return &Budget{limits: limits} }

// Acquire reserves room for one proposal of size bytes, or returns
// consensus.ErrTooLarge or consensus.ErrOverloaded.
func (b *Budget) Acquire(size int) error {
	if uint64(size) > b.limits.MaxProposalBytes {
		return fmt.Errorf("%w: %d bytes, the limit is %d", consensus.ErrTooLarge, size, b.limits.MaxProposalBytes)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.count >= uint64(b.limits.MaxInflightProposals) || b.bytes+uint64(size) > b.limits.MaxInflightBytes {
		return consensus.ErrOverloaded
	}
	b.count++
	b.bytes += uint64(size)
	return nil
}

// Release frees the room that Acquire reserved.
func (b *Budget) Release(size int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.count--
	b.bytes -= uint64(size)
}

// InUse returns the number and total size of the proposals in flight.
func (b *Budget) InUse() (count, bytes uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.count, b.bytes
}
