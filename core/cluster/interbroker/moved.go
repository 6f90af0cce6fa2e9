package interbroker

import (
	"slices"
	"time"
)

// recheckInterval is how often a lane in use checks that its address is still one of its broker's.
const recheckInterval = time.Second

// Misdirected says that another broker has answered on a lane. The lane hangs up, and tries that address last.
func (p *Pool) Misdirected(broker int32, lane string) {
	l, err := p.lane(broker, lane)
	if err != nil { // the pool is closed
		return
	}
	l.mu.Lock()
	l.wrong, l.good = l.good, ""
	l.mu.Unlock()
	l.hangUp()
}

// movedLocked reports whether the broker has left the address of the lane's connection. Another broker may have taken
// the address, and would keep the connection open.
func (l *lane) movedLocked() bool {
	if time.Since(l.checked) < recheckInterval {
		return false
	}
	l.checked = time.Now()
	addresses := l.pool.resolve(l.broker)
	return len(addresses) > 0 && !slices.Contains(addresses, l.good)
}
