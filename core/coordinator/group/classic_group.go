package group

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/protocol"
)

// classicKind is the kind of group in which one member, the leader, assigns the partitions.
var classicKind = &kind{
	name: "classic",
	keys: []int16{classicKeyVersion},
	new:  func(e *env, id string) group { return newClassicGroup(e, id) },
}

// classicGroup is a group of classicKind.
type classicGroup struct {
	*env
	id string

	// State from the group's record in the log; memory may be ahead of it while the group rebalances.
	recorded     bool // there is such a record
	protocolType string
	generation   int32
	protocol     string // the chosen protocol; "" if none
	leader       string // member id; "" if none
	since        time.Time
	members      map[string]*classicMember

	// State that is not in the log.
	state, previous state
	instances       map[string]string             // instance id to member id
	pending         map[string]*coordinator.Timer // member ids that were issued but have not joined yet
	unsynced        map[string]struct{}           // members that owe a SyncGroup for this generation
	joined          uint64                        // number of members that have ever joined

	joinDeadline *coordinator.Timer // ends the preparing state
	// extend is set when a member joins during the first rebalance, which is then prolonged,
	// by at most extension in total.
	extend       bool
	extension    time.Duration
	syncDeadline *coordinator.Timer // ends the wait for SyncGroup requests
}

func newClassicGroup(e *env, id string) *classicGroup {
	g := &classicGroup{
		env:       e,
		id:        id,
		members:   map[string]*classicMember{},
		instances: map[string]string{},
		pending:   map[string]*coordinator.Timer{},
		unsynced:  map[string]struct{}{},
	}
	g.joinDeadline, g.syncDeadline = e.timers.New(id, g.joinTimeout), e.timers.New(id, g.syncTimeout)
	return g
}

func (g *classicGroup) start(now time.Time) {
	for _, m := range g.members {
		g.touch(now, m)
	}
}

func (g *classicGroup) stop(code protocol.ErrorCode) {
	g.failWaiting(code)
	g.joinDeadline.Stop()
	g.syncDeadline.Stop()
}

// failWaiting answers all requests that are waiting for a rebalance.
func (g *classicGroup) failWaiting(code protocol.ErrorCode) {
	for _, m := range g.members {
		m.failJoin(code)
		m.failSync(code)
	}
}

func (g *classicGroup) listing() (protocolType, state string) {
	return g.protocolType, g.state.String()
}

func (g *classicGroup) isEmpty() bool { return g.state == empty && len(g.pending) == 0 }

func (g *classicGroup) unused() bool {
	return !g.recorded && len(g.members) == 0 && len(g.pending) == 0
}

func (g *classicGroup) expire(ts *tombstones) {
	if g.recorded && g.isEmpty() {
		g.log.Info("deleting an empty group without offsets", "group", g.id)
		g.erase(ts.write)
	}
}

func (g *classicGroup) become(s state) { g.previous, g.state = g.state, s }

// inOrder returns the members in join order.
func (g *classicGroup) inOrder() []*classicMember {
	return slices.SortedFunc(maps.Values(g.members), func(a, b *classicMember) int { return cmp.Compare(a.order, b.order) })
}

func (g *classicGroup) add(m *classicMember) {
	if len(g.members) == 0 {
		g.leader = ""
	}
	g.joined++
	m.order = g.joined
	g.members[m.id] = m
	if m.instance != nil {
		g.instances[*m.instance] = m.id
	}
	if g.leader == "" {
		g.leader = m.id
	}
}

// drop removes a member and answers its pending requests with code.
func (g *classicGroup) drop(m *classicMember, code protocol.ErrorCode) {
	delete(g.members, m.id)
	delete(g.unsynced, m.id)
	if m.instance != nil && g.instances[*m.instance] == m.id {
		delete(g.instances, *m.instance)
	}
	if m.session != nil {
		m.session.Stop()
	}
	m.failJoin(code)
	m.failSync(code)
	if g.leader != m.id {
		return
	}
	g.leader = ""
	if rest := g.inOrder(); len(rest) > 0 {
		g.leader = rest[0].id
	}
}

// check verifies that a request may act for the member that it names (KIP-345).
func (g *classicGroup) check(id string, instance *string) (*classicMember, protocol.ErrorCode) {
	if instance != nil {
		current, ok := g.instances[*instance]
		if !ok {
			return nil, protocol.UnknownMemberID
		}
		if current != id {
			return nil, protocol.FencedInstanceID
		}
	}
	m := g.members[id]
	if m == nil {
		return nil, protocol.UnknownMemberID
	}
	return m, protocol.None
}

// inGeneration is like check, but also requires the group's generation.
func (g *classicGroup) inGeneration(id string, instance *string, generation int32) (*classicMember, protocol.ErrorCode) {
	m, code := g.check(id, instance)
	if code == protocol.None && generation != g.generation {
		return nil, protocol.IllegalGeneration
	}
	return m, code
}

// joining returns how many members are waiting for the rebalance to end.
func (g *classicGroup) joining() int {
	n := 0
	for _, m := range g.members {
		if m.join != nil {
			n++
		}
	}
	return n
}

// bytesWithout returns the size of the other members' metadata.
func (g *classicGroup) bytesWithout(id string) int {
	n := 0
	for _, m := range g.members {
		if m.id == id {
			continue
		}
		for _, p := range m.protocols {
			n += len(p.name) + len(p.metadata)
		}
	}
	return n
}

// allJoined reports whether every member has joined the rebalance.
func (g *classicGroup) allJoined() bool { return len(g.pending) == 0 && g.joining() == len(g.members) }

// rebalanceTimeout is the longest timeout that any member asks for.
func (g *classicGroup) rebalanceTimeout() time.Duration {
	var longest time.Duration
	for _, m := range g.members {
		longest = max(longest, m.rebalanceTimeout)
	}
	return longest
}

// compatible reports whether a member with these protocols can be in the group.
func (g *classicGroup) compatible(req *kmsg.JoinGroupRequest) bool {
	if len(g.members) == 0 {
		return req.ProtocolType != "" && len(req.Protocols) > 0
	}
	return req.ProtocolType == g.protocolType && slices.ContainsFunc(req.Protocols, func(p kmsg.JoinGroupRequestProtocol) bool {
		return g.allSupport(p.Name)
	})
}

func (g *classicGroup) allSupport(name string) bool {
	for _, m := range g.members {
		if !m.supports(name) {
			return false
		}
	}
	return true
}

// choose has every member vote for its first protocol that all members support, and returns the
// protocol with the most votes. Ties are broken by name, to keep the choice stable.
func (g *classicGroup) choose() string {
	votes := map[string]int{}
	candidates := map[string]bool{}
	for _, m := range g.members {
		for _, p := range m.protocols {
			ok, known := candidates[p.name]
			if !known {
				ok = g.allSupport(p.name)
				candidates[p.name] = ok
			}
			if ok {
				votes[p.name]++
				break
			}
		}
	}
	best := ""
	for _, name := range slices.Sorted(maps.Keys(votes)) {
		if best == "" || votes[name] > votes[best] {
			best = name
		}
	}
	return best
}

// elect makes sure that the leader takes part in the rebalance. It reports whether there is a leader.
func (g *classicGroup) elect() bool {
	if leader := g.members[g.leader]; leader != nil && leader.join != nil {
		return true
	}
	for _, m := range g.inOrder() {
		if m.join != nil {
			g.leader = m.id
			return true
		}
	}
	return false
}

func (g *classicGroup) describe() kmsg.DescribeGroupsResponseGroup {
	dg := kmsg.NewDescribeGroupsResponseGroup()
	dg.Group, dg.State, dg.ProtocolType = g.id, g.state.String(), g.protocolType
	if g.state == stable {
		dg.Protocol = g.protocol
	}
	for _, mem := range g.inOrder() {
		dm := kmsg.NewDescribeGroupsResponseGroupMember()
		dm.MemberID, dm.InstanceID, dm.ClientID, dm.ClientHost = mem.id, mem.instance, mem.clientID, mem.clientHost
		if g.state == stable {
			dm.ProtocolMetadata, dm.MemberAssignment = mem.metadata(g.protocol), mem.assignment
		}
		dg.Members = append(dg.Members, dm)
	}
	return dg
}
