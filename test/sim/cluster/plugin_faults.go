package cluster

import "time"

// This file decides what a bad link or disk does to a plugin. Its heartbeats need no sync, and so continue.
// The methods need q.mu.

// The limits of a real host.
const (
	slowSync  = time.Second
	stuckSync = 30 * time.Second // the plugin is then killed
)

type syncSpan struct{ began, ends time.Time }

// connects reports whether p can exchange small messages with another replica.
func (p *plugin) connects(other *plugin) bool {
	n, ports := p.q.net, metadataPorts
	if p.isLoglet() {
		ports = topicPorts
	}
	open := n.blocked[other.m.host][ports].left() == 0 && (p.backend.callsPeers || n.blocked[p.m.host][ports].left() == 0)
	return open && n.connected(p.m.host, other.m.host)
}

// entriesPass reports whether the link to a follower carries the entries that it lacks.
func (p *plugin) entriesPass(follower *plugin) bool {
	if ailing(&p.q.net.narrow, p.m.host, follower.m.host) == 0 {
		return true
	}
	size := 0
	for i := len(p.dir.log) - 1; i >= 0 && size <= narrowBytes; i-- {
		if follower.dir.holds(p.dir.log[i]) {
			return true
		}
		size += len(p.dir.log[i].Data)
	}
	return false
}

// synced begins a sync unless one is under way, and reports whether it has ended. Only then may the log grow.
func (p *plugin) synced() bool {
	now := time.Now()
	if p.sync.began.IsZero() {
		p.sync = syncSpan{now, now.Add(p.m.pluginSyncs.delay(p.m.c.plan.crawl))}
	}
	if now.Before(p.sync.ends) {
		return false
	}
	p.sync = syncSpan{}
	return true
}

// syncAge returns for how long a sync has been under way.
func (p *plugin) syncAge() time.Duration {
	if time.Now().Before(p.sync.ends) {
		return time.Since(p.sync.began)
	}
	return 0
}

// savesVotes reports whether the disk can store a vote before the election is over.
func (p *plugin) savesVotes() bool { return p.m.pluginSyncs.delay(p.m.c.plan.crawl) == 0 }

// blocked returns for how long a sync keeps a leader from handing over, because both run in the same loop.
func (p *plugin) blocked() time.Duration {
	if !p.backend.callsPeers || p.syncAge() == 0 {
		return 0
	}
	return time.Until(p.sync.ends)
}

// restart kills the process. The next one starts as soon as its disk lets it.
func (p *plugin) restart() {
	p.down.extend(p.backend.startup + p.m.pluginSyncs.delay(p.m.c.plan.crawl))
	p.crash()
}
