package cluster

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"syscall"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/loglet"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/test/sim/shim"
)

func carrierAddress(host int, b *backend) string { return address(host, b.port+1).String() }

// topicNode implements loglet.Node. Every machine offers the good backends.
type topicNode struct{ *process }

func (n topicNode) Offers() (offers []metadata.Offer, changed <-chan struct{}) {
	for _, b := range n.m.c.plan.good() {
		offers = append(offers, metadata.Offer{Backend: b.name, Address: carrierAddress(n.m.host, b), MaxGroups: maxGroups})
	}
	return offers, nil
}

func (n topicNode) Launch(ctx context.Context, name string) (loglet.Backend, error) {
	m, b := n.m, n.m.c.plan.backend(name)
	sleep.For(ctx, m.pluginSyncs.delay(m.c.plan.crawl)+m.c.seed.latency(b.startup, m.host, b.port))
	shim.Yield()
	switch {
	case ctx.Err() != nil || n.alive.Err() != nil:
		return nil, context.Canceled
	case n.carriers.down.left() > 0 || m.groups.unusable.left() > 0:
		return nil, errors.New("signal: killed")
	}
	c := newCarrier(n.process, b)
	if !m.groups.acquire(c) {
		c.stop()
		return nil, syscall.EADDRINUSE
	}
	return c, nil
}

// groupStore is a machine's directories for topics. Like a directory, it is durable at once.
type groupStore struct {
	// full is a time during which these directories, as if on a disk of their own, take neither labels nor a copy. The
	// logs still grow, into files that exist already.
	full period
	// unusable is a time during which no backend can be launched, and no log read.
	unusable period

	mu       sync.Mutex
	aside    []*directory                                // the groups that have been set aside, or copies of them
	groups   map[string]map[consensus.GroupID]*directory // by backend
	carriers map[string]*carrier                         // by backend; those of a dead broker do not count
	created  map[consensus.GroupID]bool
}

func newGroupStore() *groupStore {
	return &groupStore{groups: map[string]map[consensus.GroupID]*directory{}, carriers: map[string]*carrier{}, created: map[consensus.GroupID]bool{}}
}

// erase loses the groups. The machine's next replica is no member of them, and so must not create them again either.
func (s *groupStore) erase() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.groups)
	s.aside = nil
}

// setAllAside takes the groups out of use, as a node does that gives up its replica.
func (s *groupStore) setAllAside() {
	for _, backend := range s.backends() {
		s.copyAside(backend)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.groups)
}

func (s *groupStore) copyAside(backend string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.aside = append(s.aside, inOrder(cloneDirectories(s.groups[backend]))...)
}

// logs returns all groups, including those that are set aside.
func (s *groupStore) logs() []*directory {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := slices.Clone(s.aside)
	for _, backend := range slices.Sorted(maps.Keys(s.groups)) {
		all = append(all, inOrder(s.groups[backend])...)
	}
	return all
}

func inOrder(groups map[consensus.GroupID]*directory) (dirs []*directory) {
	for _, id := range slices.Sorted(maps.Keys(groups)) {
		dirs = append(dirs, groups[id])
	}
	return dirs
}

func (s *groupStore) inUse(backend string) bool {
	c := s.carriers[backend]
	return c != nil && c.owner.alive.Err() == nil
}

// acquire creates and locks the directory of a carrier, unless another one runs.
func (s *groupStore) acquire(c *carrier) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	name := c.backend.name
	if s.inUse(name) {
		return false
	}
	if s.carriers[name] = c; s.groups[name] == nil {
		s.groups[name] = map[consensus.GroupID]*directory{}
	}
	return true
}

// running returns the carriers, ordered by backend.
func (s *groupStore) running() (all []*carrier) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(s.carriers)) {
		all = append(all, s.carriers[name])
	}
	return all
}

func (s *groupStore) release(c *carrier) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.carriers[c.backend.name] == c {
		delete(s.carriers, c.backend.name)
	}
}

// discard removes a backend's directory and returns its groups, unless its carrier runs.
func (s *groupStore) discard(backend string) (removed map[consensus.GroupID]*directory, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.inUse(backend) {
		return nil, false
	}
	removed = s.groups[backend]
	delete(s.groups, backend)
	return removed, true
}

// label replaces a group's labels, if the group exists.
func (s *groupStore) label(backend string, g consensus.GroupID, labels []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if dir := s.groups[backend][g]; dir != nil {
		dir.labels = labels
	}
}

// open returns a group's directory. Only a bootstrap creates it.
func (s *groupStore) open(b *backend, spec consensus.GroupSpec) (dir *directory, revived bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if dir = s.groups[b.name][spec.ID]; dir != nil || spec.Mode != consensus.OpenBootstrap {
		return dir, false
	}
	dir, revived = newDirectory(spec.Members), s.created[spec.ID]
	s.groups[b.name][spec.ID], s.created[spec.ID] = dir, true
	return dir, revived
}

// destroy removes a group. It returns nil if there is none.
func (s *groupStore) destroy(b *backend, g consensus.GroupID) (removed *directory) {
	s.mu.Lock()
	defer s.mu.Unlock()
	removed = s.groups[b.name][g]
	delete(s.groups[b.name], g)
	return removed
}

func (s *groupStore) list(b *backend) []consensus.GroupID {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.groups[b.name]))
}

func (s *groupStore) backends() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.groups))
}
