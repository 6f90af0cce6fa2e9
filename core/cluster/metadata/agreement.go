package metadata

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/cluster/settings"
)

// A Proposal is the value that one broker would give to a cluster setting if it were alone.
type Proposal struct {
	Broker int32
	Value  string
	// Source is SourceDefault if its config file lacks the setting.
	Source ConfigSource
}

// IsSetAtRunTime reports whether the value overrides the config file.
func (p Proposal) IsSetAtRunTime() bool {
	return p.Source == SourceBroker || p.Source == SourceClusterDefault
}

// proposer holds the places where one broker's proposals come from. The file's values are nil if they are not known.
type proposer struct {
	id     int32
	layers layers
}

func (p proposer) proposal(s *settings.ClusterSetting) (_ Proposal, known bool) {
	for _, l := range p.layers {
		if v, ok := s.In(l.values); ok {
			return Proposal{p.id, v, l.source}, true
		}
	}
	return Proposal{p.id, s.Default(), SourceDefault}, p.layers[fileLayer].values != nil
}

// proposers are in the order of their ids.
type proposers []proposer

func (i *Image) proposers() (all proposers) {
	for _, id := range slices.Sorted(maps.Keys(i.brokers)) {
		all = append(all, proposer{id, i.layersOf(id, i.File(id))})
	}
	return all
}

// of returns the known proposals for a setting.
func (all proposers) of(s *settings.ClusterSetting) (known []Proposal) {
	for _, p := range all {
		if proposal, ok := p.proposal(s); ok {
			known = append(known, proposal)
		}
	}
	return known
}

// values returns the proposals that count while a setting has no agreed value.
func (all proposers) values(s *settings.ClusterSetting) (values []string) {
	if refinesACLs(s) { // a file that has lost its whole security section must not lock the administrator out
		enforcing := slices.DeleteFunc(slices.Clone(all), func(p proposer) bool {
			asked, _ := p.proposal(settings.OfCluster(settings.Authorizer))
			return asked.Value != "true"
		})
		if len(enforcing) > 0 {
			all = enforcing
		}
	}
	for _, p := range all.of(s) {
		values = append(values, p.Value)
	}
	return values
}

// refinesACLs reports whether a setting has an effect only while ACLs are enforced.
func refinesACLs(s *settings.ClusterSetting) bool {
	return s.Name == settings.SuperUsers || s.Name == settings.AllowIfNoACL
}

// Proposals returns what the registered brokers propose for a setting, as far as that is known, by id.
func (i *Image) Proposals(s *settings.ClusterSetting) []Proposal { return i.proposers().of(s) }

// Agreed returns the agreed values. There are none while a broker of the previous release is registered: that release
// applies its own file, and its controller records no change. The result must not be changed.
func (i *Image) Agreed() Agreed {
	if i.hasOlderBroker() {
		return nil
	}
	return i.files.agreed
}

func (i *Image) hasOlderBroker() bool {
	if i.FeatureLevel >= LatestFeatureLevel {
		return false
	}
	for id := range i.brokers {
		if i.File(id) == nil {
			return true
		}
	}
	return false
}

// Agree returns the values that should be recorded as agreed, and whether others are. A setting takes the value that all
// registered brokers propose, or else the one that is set for all brokers. Otherwise it keeps its value, unless that was set
// at run time and has been removed.
//
// founded reports that every member of the metadata log has registered. Until then, files give no setting its first value.
func (i *Image) Agree(founded bool) (_ Agreed, changed bool) {
	next := Agreed{}
	if i.HasFiles() && !i.hasOlderBroker() {
		all := i.proposers()
		var set []string
		for _, s := range settings.ClusterSettings {
			value, atRunTime, ok := i.agreeOn(s, all, founded)
			if ok {
				next[s.Name] = value
			}
			if ok && atRunTime {
				set = append(set, s.Name)
			}
		}
		if len(set) > 0 {
			next[runTimeKey] = strings.Join(set, " ")
		}
	}
	return next, !maps.Equal(next, i.files.agreed)
}

func (i *Image) agreeOn(s *settings.ClusterSetting, all proposers, founded bool) (value string, atRunTime, ok bool) {
	value, ok = i.files.agreed[s.Name]
	known := all.of(s)
	if atRunTime = i.files.agreed.wasSetAtRunTime(s); atRunTime {
		ok = slices.ContainsFunc(known, func(p Proposal) bool { return p.IsSetAtRunTime() && p.Value == value })
	}
	differs := func(p Proposal) bool { return p.Value != known[0].Value }
	unanimous := len(known) == len(all) && len(known) > 0 && !slices.ContainsFunc(known, differs)
	if unanimous && (ok || founded) {
		return known[0].Value, slices.ContainsFunc(known, Proposal.IsSetAtRunTime), true
	}
	if set, isSet := s.In(i.Config(ConfigResource{Type: BrokerResource})); isSet {
		return set, true, true
	}
	// Such a value has never had an effect. If it stayed, ACLs could be turned on without any super user.
	if refinesACLs(s) && i.files.agreed[settings.Authorizer] != "true" {
		return "", false, false
	}
	return value, atRunTime, ok
}

// CheckDeparture fails if a cluster setting would keep or protect less once a broker is unregistered, because only that
// broker's proposal upholds its value.
func (i *Image) CheckDeparture(id int32) error {
	b, registered := i.brokers[id]
	if !registered {
		return nil
	}
	next := NewDelta(i)
	if err := next.Replay(UnregisterBrokerRecord{ID: id, Epoch: b.Epoch}); err != nil {
		return err
	}
	agreed, _ := next.Snapshot().Agree(true) // a founder that is still missing only delays the change
	if err := next.Replay(AgreedRecord(agreed)); err != nil {
		return err
	}
	before, after := i.BrokerConfig(NoLeader, nil).Expected(), next.BrokerConfig(NoLeader, nil).Expected()
	var changes []string
	for _, s := range settings.ClusterSettings {
		if from, to := before.ClusterValue(s), after.ClusterValue(s); s.Weakens(from, to) {
			changes = append(changes, fmt.Sprintf("%s from %s to %s", s.Name, cmp.Or(from, "none"), cmp.Or(to, "none")))
		}
	}
	if len(changes) == 0 {
		return nil
	}
	return fmt.Errorf("without broker %d, the other nodes' config files would change %s; first choose the value with 'quorate broker config set', "+
		"or put the present one into those files and restart the nodes", id, strings.Join(changes, ", and "))
}

// clusterView is what one broker needs to know the values of the cluster settings. With the zero value, its own places decide.
type clusterView struct {
	applies bool
	agreed  Agreed
	all     proposers // nil if every setting has an agreed value
	standIn standIn
}

// standIn says which value takes the place of an agreed one.
type standIn int8

const (
	provisionalValue standIn = iota
	safestProposal
	ownProposal
)

// Expected returns the configuration in which a cluster setting without an agreed value has the safest known proposal.
// Use it for values that are stored: a provisional value is meant to end, and may be one that no operator has chosen.
func (c BrokerConfig) Expected() BrokerConfig {
	c.cluster.standIn = safestProposal
	return c
}

// Proposed returns the configuration in which a cluster setting without an agreed value has this broker's proposal.
func (c BrokerConfig) Proposed() BrokerConfig {
	c.cluster.standIn = ownProposal
	return c
}

// Expected is like BrokerConfig.Expected.
func (c TopicConfig) Expected() TopicConfig {
	c.broker = c.broker.Expected()
	return c
}

// IsProvisional reports whether the topic inherits a setting from a cluster setting that has no agreed value. It may then
// change as soon as another node starts.
func (c TopicConfig) IsProvisional(name string) bool {
	s := settings.OfTopics(name)
	if s == nil || !c.broker.cluster.applies {
		return false
	}
	_, own := c.topic[name]
	_, agreed := c.broker.cluster.agreed[s.Name]
	_, setForAll := s.In(c.broker.own[clusterLayer].values)
	return !own && !agreed && !setForAll
}

func (i *Image) clusterView(self int32, own layers) clusterView {
	if !i.HasFiles() && !i.runsBesideOlder(self) {
		return clusterView{}
	}
	v := clusterView{applies: true, agreed: i.Agreed()}
	if v.agreed.Complete() {
		return v
	}
	v.all = i.proposers()
	if own[fileLayer].values == nil {
		return v
	}
	// The broker's own file counts before it has been recorded.
	if at := slices.IndexFunc(v.all, func(p proposer) bool { return p.id == self }); at >= 0 {
		v.all[at].layers = own
	} else {
		v.all = append(v.all, proposer{self, own})
	}
	return v
}

// runsBesideOlder reports whether a broker of this release runs beside one of the previous release, whose controller
// records no config files.
func (i *Image) runsBesideOlder(self int32) bool {
	own, registered := i.brokers[self]
	if !registered || own.FeatureLevel < LatestFeatureLevel || i.FeatureLevel >= LatestFeatureLevel {
		return false
	}
	for _, b := range i.brokers {
		if b.FeatureLevel == LowestServedLevel {
			return true
		}
	}
	return false
}

// restrict returns the places that give a cluster setting its value on a broker. They are the broker's own if those
// yield that value, so that it is described as the operator has written it.
func (v clusterView) restrict(s *settings.ClusterSetting, own layers) layers {
	proposal, _ := proposer{layers: own}.proposal(s)
	if proposal.Source == SourceClusterDefault { // the controller can only decide the same
		return own
	}
	value, ok := v.agreed[s.Name]
	switch {
	case ok:
	case v.standIn == ownProposal:
		return own
	case v.standIn == safestProposal:
		value = s.Safest(v.all.values(s))
	default:
		value = s.Provisional(v.all.values(s))
	}
	if value == proposal.Value {
		return own
	}
	if set, isSet := s.In(own[clusterLayer].values); isSet && set == value {
		return layers{clusterLayer: own[clusterLayer]}
	}
	return layers{fileLayer: {SourceStatic, s.Lines(value)}}
}

// sameAs reports whether both views are known to give the same values.
func (v clusterView) sameAs(other clusterView) bool {
	return v.applies == other.applies && v.all == nil && other.all == nil && maps.Equal(v.agreed, other.agreed)
}

// ClusterValue returns the normalized value that a cluster setting has.
func (c BrokerConfig) ClusterValue(s *settings.ClusterSetting) string {
	p, _ := proposer{layers: c.layersFor(s.Name)}.proposal(s)
	return p.Value
}

// CanSet reports whether a broker setting can be changed at run time. The previous release reads some cluster settings
// only from its config file.
func (i *Image) CanSet(def settings.Setting) bool {
	return def.Dynamic || settings.OfCluster(def.Name) != nil && i.FeatureLevel >= LatestFeatureLevel
}
