package hashicorpraft

import (
	"sync"
	"sync/atomic"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/watched"
)

// leadership is what a group has published about its leader. Any goroutine may read it.
type leadership struct {
	mu      sync.Mutex // serializes changes to the following fields; readers do not need it
	current watched.Value[consensus.Leadership]
	closed  atomic.Bool   // the group is closing
	changes atomic.Uint64 // of the leader
}

func (p *leadership) get() (consensus.Leadership, <-chan struct{}) { return p.current.Get() }

// publish announces l, unless it is outdated or the group is closing. It returns the role that readers now see.
func (p *leadership) publish(l consensus.Leadership) consensus.Role {
	p.mu.Lock()
	defer p.mu.Unlock()
	last, _ := p.current.Get()
	if p.closed.Load() || l.Term < last.Term {
		return last.Role
	}
	if l.Leader != last.Leader {
		p.changes.Add(1)
	}
	p.current.Set(l)
	return l.Role
}

// close permanently withdraws the role and the leader, and wakes all waiters.
func (p *leadership) close() {
	p.mu.Lock()
	p.closed.Store(true)
	last, _ := p.current.Get()
	p.current.Set(consensus.Leadership{Term: last.Term})
	p.mu.Unlock()
	p.current.Wake()
}
