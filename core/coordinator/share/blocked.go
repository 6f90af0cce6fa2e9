package share

import (
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/protocol/adminrpc"
)

// BlockedLetters returns the dead letters that this broker cannot write, by group, topic and cause.
func (m *Manager) BlockedLetters() []adminrpc.BlockedLetters {
	m.mu.Lock()
	groups := slices.Collect(maps.Values(m.groups))
	m.mu.Unlock()
	var all []adminrpc.BlockedLetters
	for _, g := range groups {
		all = append(all, g.blockedLetters(time.Now())...)
	}
	return adminrpc.SumBlocked(all)
}

func (g *group) blockedLetters(now time.Time) (all []adminrpc.BlockedLetters) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, q := range g.queues {
		if c := q.courier; c != nil && c.isBlocked(now) {
			all = append(all, adminrpc.BlockedLetters{
				Group: g.id, Topic: c.obstacle.Topic, Cause: c.obstacle.Cause, Detail: c.obstacle.Detail, Records: q.window.progress().DeadLetters(),
			})
		}
	}
	return all
}
