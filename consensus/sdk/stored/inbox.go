package stored

import (
	"slices"
	"sync"

	"github.com/quorate/quorate/consensus"
)

type proposal struct {
	data []byte
	done func(consensus.Result)
}

// inbox holds the proposals that wait for the leader's next write. Its methods may be called concurrently.
type inbox struct {
	filled chan struct{} // signaled after a put

	mu      sync.Mutex
	term    uint64 // the term that this replica leads, or 0
	waiting []proposal
}

func (b *inbox) open(term uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.term = term
}

// shut refuses further proposals, and returns the waiting ones.
func (b *inbox) shut() []proposal {
	b.mu.Lock()
	defer b.mu.Unlock()
	waiting := b.waiting
	b.term = 0
	b.waiting = nil
	return waiting
}

func (b *inbox) put(term uint64, p proposal) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.term == 0 || b.term != term {
		return consensus.ErrNotLeader
	}
	if len(b.waiting) >= int(limits.MaxInflightProposals) {
		return consensus.ErrOverloaded
	}
	b.waiting = append(b.waiting, p)
	select {
	case b.filled <- struct{}{}:
	default:
	}
	return nil
}

// take removes the oldest proposals, until they have at least maxBytes.
func (b *inbox) take(maxBytes int) []proposal {
	b.mu.Lock()
	defer b.mu.Unlock()
	n := 0
	for size := 0; n < len(b.waiting) && size < maxBytes; n++ {
		size += len(b.waiting[n].data)
	}
	batch := slices.Clone(b.waiting[:n])
	b.waiting = slices.Delete(b.waiting, 0, n)
	return batch
}

func proposalBytes(batch []proposal) (size int) {
	for _, p := range batch {
		size += len(p.data)
	}
	return size
}
