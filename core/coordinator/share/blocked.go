package share

import (
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/protocol/adminapi"
)

// BlockedLetters returns the dead letters that this broker cannot write, by group, topic and cause.
func (m *Manager) BlockedLetters() []adminapi.BlockedLetters {
	m.mu.Lock()
	groups := slices.Collect(maps.Values(m.groups))
	m.mu.Unlock()
	var all []adminapi.BlockedLetters
	for _, g := range groups {
		all = append(all, g.blockedLetters(time.Now())...)
	}
	return adminapi.SumBlocked(all)
}

func (g *group) blockedLetters(now time.Time) (all []adminapi.BlockedLetters) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, q := range g.queues {
		if c := q.courier; c != nil && c.isBlocked(now) {
			all = append(all, adminapi.BlockedLetters{
				Group: g.id, Topic: c.obstacle.Topic, Cause: c.obstacle.Cause, Detail: c.obstacle.Detail, Records: q.window.progress().DeadLetters(),
			})
		}
	}
	return all
}
