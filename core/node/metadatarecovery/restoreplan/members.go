package restoreplan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/node/configs"
)

// UsualVoters is the number of voters that a growing cluster reaches unless an operator adds more.
const UsualVoters = 5

func (s Survey) wasMember() bool { return s.Replica != 0 && !s.Observer }

// chooseMembers sets Backend and Members. Every former member votes. A node with an empty disk gets the role that it would
// get by joining. Observers stay observers, unless no other node is left.
func (p *Plan) chooseMembers() error {
	if err := p.chooseBackend(); err != nil {
		return err
	}
	limit := UsualVoters
	if p.Backend == configs.Solo {
		limit = 1
	}
	add := func(selects func(Survey) bool) {
		for _, s := range p.in.Surveys {
			if !p.IsMember(s.Node) && selects(s) {
				p.Members = append(p.Members, consensus.Member{ReplicaID: p.brokers[s.Node].Replica, BrokerID: s.Node, Address: s.ReplicaAddress, Role: consensus.Voter})
			}
		}
	}
	add(Survey.wasMember)
	add(func(s Survey) bool { return !s.Observer && s.Role == "voter" && limit > 1 })
	add(func(s Survey) bool { return !s.Observer && s.Role != "observer" && len(p.Members) < limit })
	if len(p.Members) == 0 {
		add(func(Survey) bool { return len(p.Members) < limit })
	}
	slices.SortFunc(p.Members, func(a, b consensus.Member) int { return cmp.Compare(a.BrokerID, b.BrokerID) })
	return nil
}

// IsMember reports whether a node has a replica of the new log.
func (p *Plan) IsMember(node int32) bool {
	return slices.ContainsFunc(p.Members, func(m consensus.Member) bool { return m.BrokerID == node })
}

// chooseBackend sets Backend and Configured. The config files decide if they agree, so that a cluster can leave a backend
// that no longer runs. Otherwise the new log has the backend that the cluster ran last.
func (p *Plan) chooseBackend() error {
	last, err := backendOf(p.history, p.in.Surveys)
	p.former = last
	if configured := p.configuredBackend(); configured != "" {
		p.Backend, p.Configured = configured, true
		return nil
	}
	p.Backend = last
	return err
}

// configuredBackend returns the backend that the file of every possible member names, or "".
func (p *Plan) configuredBackend() string {
	voters := slices.DeleteFunc(slices.Clone(p.in.Surveys), func(s Survey) bool {
		return s.Observer || (s.Role == "observer" && !s.wasMember())
	})
	if len(voters) == 0 { // the observers become members
		voters = p.in.Surveys
	}
	backend := voters[0].Configured
	differs := slices.ContainsFunc(voters, func(s Survey) bool { return s.Configured != backend })
	if differs || (backend == configs.Solo && len(voters) > 1) {
		return ""
	}
	return backend
}

// topicsLeftBehind returns the topics that ask for the backend which the cluster leaves, or were on it.
func (p *Plan) topicsLeftBehind() (names []string) {
	former := configs.SectionOf(p.former)
	if former == "" || former == configs.SectionOf(p.Backend) {
		return nil
	}
	wasOnIt := func(part *metadata.Partition) bool {
		if !part.OnLoglet() {
			return false
		}
		l, ok := p.present().Loglet(part.Slot.Loglet)
		return ok && l.Backend == former
	}
	defaults := p.Image.BrokerConfig(p.in.Surveys[0].Node, metadata.Static{})
	for t := range p.Image.Topics() {
		wanted := p.Image.TopicConfig(t.Name, defaults).Replication()
		asks := p.Image.BackendFor(wanted, nil) == settings.Fold(former)
		before, existed := p.present().TopicByID(t.ID)
		if asks || (existed && slices.ContainsFunc(before.Partitions, wasOnIt)) {
			names = append(names, t.Name)
		}
	}
	slices.Sort(names)
	return names
}

// backendOf returns the backend that the cluster ran last. Nodes that stopped during a switch may name different ones.
func backendOf(kept history, surveys []Survey) (string, error) {
	if kept.image != nil {
		return kept.Backend, nil
	}
	rank := func(s Survey) uint64 {
		if s.wasMember() {
			return 1 + s.Generation
		}
		return 0
	}
	best := slices.MaxFunc(surveys, func(a, b Survey) int { return cmp.Compare(rank(a), rank(b)) })
	for _, s := range surveys {
		if rank(s) == rank(best) && s.Backend != best.Backend && s.Backend != "" && best.Backend != "" {
			return "", fmt.Errorf("%w: node %d has the backend %s, and node %d has %s", ErrDisagree, best.Node, best.Backend, s.Node, s.Backend)
		}
	}
	return best.Backend, nil
}
