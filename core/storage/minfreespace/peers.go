package minfreespace

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"
)

// Peers remembers which other brokers have said that they are full. The zero value is ready for concurrent use, and
// costs one atomic load while none is.
type Peers struct {
	mu   sync.Mutex // serializes writers
	full atomic.Pointer[map[int32]notice]
}

type notice struct {
	level Level
	until time.Time
}

// Hear notes a broker's level. It is forgotten after ttl, because a broker that follows nothing here sends no news.
func (p *Peers) Hear(broker int32, level Level, ttl time.Duration) {
	if level < Full && p.Level(broker) < Full {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	now, full := time.Now(), map[int32]notice{}
	maps.Copy(full, p.notices())
	full[broker] = notice{level, now.Add(ttl)}
	maps.DeleteFunc(full, func(_ int32, n notice) bool { return n.level < Full || now.After(n.until) })
	p.full.Store(&full)
}

// Level returns a broker's level if that is at least Full, and otherwise Ample.
func (p *Peers) Level(broker int32) Level {
	if n, ok := p.notices()[broker]; ok && time.Now().Before(n.until) {
		return n.level
	}
	return Ample
}

// AnyFull reports whether some broker is full.
func (p *Peers) AnyFull() bool {
	for broker := range p.notices() {
		if p.Level(broker) >= Full {
			return true
		}
	}
	return false
}

func (p *Peers) notices() map[int32]notice {
	if full := p.full.Load(); full != nil {
		return *full
	}
	return nil
}
