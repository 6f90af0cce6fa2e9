package replicated

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/logstore"
	"github.com/quorate/quorate/consensus/sdk/peers"
	"github.com/quorate/quorate/consensus/sdk/replicated/internal/replicaio"
)

// Members is a group's membership as the algorithm sees it.
//
// Configurations are entries of the log, and one takes effect as soon as it is appended. A leader appends one only after
// an entry of its own term and the previous configuration are committed, and each changes one member. Any two
// successive majorities therefore overlap. A joining replica knows no members until it has received the log.
type Members struct {
	self    uint64
	history history
	settled configuration // the newest one that is delivered
	told    bool          // a peer has said that this replica was removed

	// A removed member remains a peer for a while, so that it learns of its removal (rule M3).
	departed      []consensus.Member
	farewellTicks int

	voters, peers []uint64
	reachable     []consensus.Member // the peers and this replica
	changed       bool               // since the loop last looked
}

// history holds the configuration of the newest snapshot, if any, and all later ones. It is never modified in place.
type history []configuration

// at returns the configuration in effect at index, or the zero value if it is not known.
func (h history) at(index uint64) configuration {
	for _, c := range slices.Backward(h) {
		if c.Index <= index {
			return c
		}
	}
	return configuration{}
}

func (h history) latest() configuration { return h.at(^uint64(0)) }

func recoverMembers(self, group uint64, stored replicaio.Log) (*Members, error) {
	m := &Members{self: self}
	info, _ := stored.Info(group)
	if info.Mark.Index > 0 {
		meta, err := logstore.ParseMeta(info.Mark)
		if err != nil {
			return nil, err
		}
		c, err := parseConfiguration(meta.Config)
		if err != nil {
			return nil, fmt.Errorf("snapshot %d: %w", info.Mark.Index, err)
		}
		m.history = history{c}
	}
	for index := info.Mark.Index + 1; index <= info.Last; index++ {
		if s, err := stored.Stat(group, index); err == nil && s.Type != typeConfiguration {
			continue
		}
		entries, err := stored.Entries(group, index, index+1, 1)
		if err == nil {
			err = checkEntry(entries[0])
		}
		if err != nil {
			return nil, fmt.Errorf("entry %d: %w", index, err)
		}
		m.appended(entries)
	}
	m.update()
	return m, nil
}

// Voters returns the members that count towards a majority. For one configuration their order is the same on every
// replica, also after a restart. The first one of a new group is its preferred leader. The result must not be modified.
func (m *Members) Voters() []uint64 { return m.voters }

// Peers returns the other replicas that a leader sends its log to: voters, learners, and members that were just removed.
// The result must not be modified.
func (m *Members) Peers() []uint64 { return m.peers }

// MayLead reports whether this replica may campaign and lead. A voter that is being removed or demoted still may, until
// that is committed: it could be the only one that has the change.
func (m *Members) MayLead() bool {
	return !m.told && (slices.Contains(m.voters, m.self) || m.settled.role(m.self) == consensus.Voter)
}

func (m *Members) removed() bool { return m.told || slices.Contains(m.settled.Removed, m.self) }

// Majority reports whether agrees is true for a majority of the voters.
func (m *Members) Majority(agrees func(voter uint64) bool) bool {
	n := 0
	for _, id := range m.voters {
		if agrees(id) {
			n++
		}
	}
	return n > len(m.voters)/2
}

// Reached returns the highest value that a majority of the voters has reached.
func (m *Members) Reached(value func(voter uint64) uint64) uint64 {
	values := make([]uint64, 0, maxMembers)
	for _, id := range m.voters {
		values = append(values, value(id))
	}
	if len(values) == 0 {
		return 0
	}
	slices.Sort(values)
	return values[(len(values)-1)/2]
}

// appended adopts the configurations among entries, which checkEntry has accepted.
func (m *Members) appended(entries []Entry) {
	for _, e := range entries {
		if e.Type == typeConfiguration {
			c, err := parseConfiguration(e.Data)
			if err != nil {
				panic(fmt.Sprintf("the algorithm has changed entry %d: %v", e.Index, err))
			}
			m.history = append(slices.Clip(m.history), c)
			m.update()
		}
	}
}

// truncated forgets the configurations after last.
func (m *Members) truncated(last uint64) {
	if i := slices.IndexFunc(m.history, func(c configuration) bool { return c.Index > last }); i >= 0 {
		m.history = m.history[:i]
		m.update()
	}
}

// installed adopts the configuration of a snapshot that has replaced the log.
func (m *Members) installed(c configuration) {
	if c.Index > m.history.latest().Index {
		m.history = append(slices.Clip(m.history), c)
		m.update()
	}
}

// settle adopts the configuration at the delivered index, and reports whether that is a new one. Members that have left
// remain peers for farewell ticks.
func (m *Members) settle(delivered uint64, farewell int) bool {
	c := m.history.at(delivered)
	if c.Index == m.settled.Index {
		return false
	}
	m.departed, m.farewellTicks = append(m.departed[max(len(m.departed)-maxMembers, 0):], m.settled.Members...), farewell
	m.departed = slices.DeleteFunc(m.departed, func(old consensus.Member) bool { return c.role(old.ReplicaID) != 0 })
	m.settled = c
	m.update()
	return true
}

// compacted forgets the configurations that the snapshot at index has superseded.
func (m *Members) compacted(index uint64) {
	for len(m.history) > 1 && m.history[1].Index <= index {
		m.history = m.history[1:]
	}
}

func (m *Members) tick() {
	m.farewellTicks--
	if m.farewellTicks <= 0 && len(m.departed) > 0 {
		m.departed = nil
		m.update()
	}
}

func (m *Members) update() {
	latest := m.history.latest()
	m.voters, m.peers, m.reachable, m.changed = latest.voters(), nil, nil, true
	for _, one := range slices.Concat(latest.Members, m.settled.Members, m.departed) {
		if slices.ContainsFunc(m.reachable, func(known consensus.Member) bool { return known.ReplicaID == one.ReplicaID }) {
			continue
		}
		if m.reachable = append(m.reachable, one); one.ReplicaID != m.self {
			m.peers = append(m.peers, one.ReplicaID)
		}
	}
}

// addresses returns what the transport needs to know.
func (m *Members) addresses() peers.Membership {
	gone := slices.DeleteFunc(slices.Clone(m.settled.Removed), func(id uint64) bool { return slices.Contains(m.peers, id) })
	return peers.Membership{Members: m.reachable, Removed: gone, Index: m.settled.Index}
}

// membership returns what the host sees.
func (m *Members) membership() consensus.Membership {
	return consensus.Membership{
		Members: slices.Clone(m.settled.Members), ConfigIndex: m.settled.Index, Pending: m.history.latest().Index > m.settled.Index,
	}
}
