package status

import (
	"cmp"
	"maps"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/adminclient/logletstatus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/ops/httpserver"
	"github.com/quorate/quorate/core/replication/loglet"
)

// Loglets is what Topics reads of a loglet.Set.
type Loglets interface {
	Status() []loglet.Status
	Backends() map[string]consensus.Client
}

// Topics tells operators about consensus topics. It implements api.ConsensusTopics and httpserver.ConsensusTopics.
type Topics struct {
	Broker  int32
	Static  metadata.Static
	Image   func() *metadata.Image
	Loglets Loglets // nil if the broker can run no backend for topics
}

// Supported implements api.ConsensusTopics.
func (v Topics) Supported() bool { return v.Loglets != nil }

// Backends implements httpserver.ConsensusTopics.
func (v Topics) Backends() map[string]consensus.Client {
	if v.Loglets == nil {
		return nil
	}
	return v.Loglets.Backends()
}

// members returns this broker's view of the loglets that it is a member of.
func (v Topics) members() map[consensus.GroupID]loglet.Status {
	members := map[consensus.GroupID]loglet.Status{}
	if v.Loglets != nil {
		for _, s := range v.Loglets.Status() {
			members[s.ID] = s
		}
	}
	return members
}

// Status implements httpserver.ConsensusTopics.
func (v Topics) Status() httpserver.ReplicationStatus {
	img, members := v.Image(), v.members()
	s := httpserver.ReplicationStatus{Node: v.Broker, Report: v.Report(img, slices.Collect(img.Topics()))}
	for _, id := range slices.Sorted(maps.Keys(members)) {
		m := members[id]
		s.Local = append(s.Local, httpserver.LogletReplica{
			Loglet: uint64(id), Partitions: m.Partitions, Terms: m.Terms, AppliedIndex: m.Applied, RetainedBytes: m.RetainedBytes, Broken: m.Broken,
		})
	}
	for _, o := range img.Offers(v.Broker) {
		s.Offers = append(s.Offers, httpserver.Offer{Backend: o.Backend, Address: o.Address, MaxGroups: o.MaxGroups, Unable: o.Unable})
	}
	return s
}

// Report implements api.ConsensusTopics.
func (v Topics) Report(img *metadata.Image, topics []*metadata.Topic) logletstatus.Report {
	report := logletstatus.Report{Topics: map[string]logletstatus.Topic{}, Troubles: troubles(img)}
	broker, used := img.BrokerConfig(v.Broker, v.Static), map[uint64]bool{}
	for _, t := range topics {
		if m, ok := img.MirrorTopic(t.ID); ok {
			report.Topics[t.Name] = logletstatus.Topic{Wanted: logletstatus.InSyncReplicas, Mirror: m.Source}
			continue
		}
		config := img.TopicConfig(t.Name, broker)
		if !involvesBackend(config, t) {
			continue
		}
		described := replicationOf(img, config, t)
		report.Topics[t.Name] = described
		for _, s := range described.Shares {
			used[s.Loglet] = true
		}
	}
	members := v.members()
	for l := range img.Loglets() {
		if used[uint64(l.ID)] {
			report.Loglets = append(report.Loglets, v.describeLoglet(l, img.PluginOf(l), members))
		}
	}
	return report
}

// involvesBackend reports whether a topic asks for a backend, or has not left one yet.
func involvesBackend(config metadata.TopicConfig, t *metadata.Topic) bool {
	return config.Replication() != metadata.InSyncReplicas || slices.ContainsFunc(t.Partitions, (*metadata.Partition).OnLoglet)
}

func replicationOf(img *metadata.Image, config metadata.TopicConfig, t *metadata.Topic) logletstatus.Topic {
	out, shares := logletstatus.Topic{Wanted: config.Replication()}, map[logletstatus.State]int{}
	for n, p := range t.Partitions {
		var state logletstatus.State
		state.Now, state.Why = img.Replication(config, p)
		if p.Slot != nil {
			state.Loglet = uint64(p.Slot.Loglet)
		}
		at, ok := shares[state]
		if !ok {
			at, shares[state] = len(out.Shares), len(out.Shares)
			out.Shares = append(out.Shares, logletstatus.Share{State: state})
		}
		out.Shares[at].Partitions = append(out.Shares[at].Partitions, int32(n))
	}
	return out
}

// describeLoglet prefers a member's own view to the image, which stands still while the metadata log has no majority.
func (v Topics) describeLoglet(l *metadata.Loglet, plugin string, members map[consensus.GroupID]loglet.Status) logletstatus.Loglet {
	out := logletstatus.Loglet{ID: uint64(l.ID), Backend: l.Backend, Plugin: plugin, Leader: l.Leader, Starting: !l.Formed, Ending: l.Ending}
	own, member := members[l.ID]
	if member && own.Broken == "" && own.Terms >= l.Terms {
		out.Leader = own.Leader
	}
	for _, id := range l.Brokers() {
		m := logletstatus.Member{Broker: id, InSync: slices.Contains(l.InSync, id), LagBytes: -1, LagMillis: -1, SilentMillis: -1}
		if at := slices.IndexFunc(own.Members, func(lag loglet.Lag) bool { return lag.Broker == id }); at >= 0 {
			lag := own.Members[at]
			m.InSync, m.Broken = m.InSync && lag.InSync, lag.Broken
			m.LagBytes, m.LagMillis, m.SilentMillis = lag.Bytes, lag.Time.Milliseconds(), lag.Silent.Milliseconds()
		}
		if id == v.Broker { // no leader may be left to pass it on
			m.Broken = cmp.Or(m.Broken, own.Broken)
		}
		out.Members = append(out.Members, m)
	}
	return out
}

// troubles leaves out the brokers that are down, whose last report says nothing about the present.
func troubles(img *metadata.Image) (all []logletstatus.Trouble) {
	for b := range img.Brokers() {
		for _, o := range b.Offers {
			if fails(o) && !b.Fenced {
				all = append(all, logletstatus.Trouble{Broker: b.ID, Backend: o.Backend, Plugin: o.Plugin, Why: o.Trouble})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b logletstatus.Trouble) int { return cmp.Compare(a.Broker, b.Broker) })
	return all
}

// fails leaves out a disk that is low on space, which has its own rule and alerts.
func fails(o metadata.Offer) bool { return o.Trouble != "" && o.Trouble != loglet.LowOnSpace }
