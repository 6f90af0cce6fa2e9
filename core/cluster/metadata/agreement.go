package metadata

import (
	"maps"
	"slices"

	"github.com/quorate/quorate/core/cluster/settings"
)

// A Proposal is the value that one broker would give to a cluster setting if it were alone.
type Proposal struct {
	Broker int32
	Value  string
	// Source is SourceDefault if its config file lacks the setting.
	Source ConfigSource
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

// provisional returns the value of a setting that has no agreed one.
func (all proposers) provisional(s *settings.ClusterSetting) string {
	if refinesACLs(s) { // a file that has lost its whole security section must not lock the administrator out
		enforcing := slices.DeleteFunc(slices.Clone(all), func(p proposer) bool {
			asked, _ := p.proposal(settings.OfCluster(settings.Authorizer))
			return asked.Value != "true"
		})
		if len(enforcing) > 0 {
			all = enforcing
		}
	}
	var values []string
	for _, p := range all.of(s) {
		values = append(values, p.Value)
	}
	return s.Provisional(values)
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
// registered brokers propose, or else the one that is set for all brokers. Otherwise it keeps its value.
//
// founded reports that every member of the metadata log has registered. Until then, files give no setting its first value.
func (i *Image) Agree(founded bool) (_ Agreed, changed bool) {
	next := Agreed{}
	if i.HasFiles() && !i.hasOlderBroker() {
		all := i.proposers()
		for _, s := range settings.ClusterSettings {
			if value, ok := i.agreeOn(s, all, founded); ok {
				next[s.Name] = value
			}
		}
	}
	return next, !maps.Equal(next, i.files.agreed)
}

func (i *Image) agreeOn(s *settings.ClusterSetting, all proposers, founded bool) (value string, ok bool) {
	value, ok = i.files.agreed[s.Name]
	known := all.of(s)
	differs := func(p Proposal) bool { return p.Value != known[0].Value }
	unanimous := len(known) == len(all) && len(known) > 0 && !slices.ContainsFunc(known, differs)
	if unanimous && (ok || founded) {
		return known[0].Value, true
	}
	if set, isSet := s.In(i.Config(ConfigResource{Type: BrokerResource})); isSet {
		return set, true
	}
	// Such a value has never had an effect. If it stayed, ACLs could be turned on without any super user.
	if refinesACLs(s) && i.files.agreed[settings.Authorizer] != "true" {
		return "", false
	}
	return value, ok
}

// clusterView is what one broker needs to know the values of the cluster settings. With the zero value, its own places decide.
type clusterView struct {
	applies bool
	agreed  Agreed
	all     proposers // nil if every setting has an agreed value
}

func (i *Image) clusterView(self int32, own layers) clusterView {
	if !i.HasFiles() && !i.runsBesideOlder(self) {
		return clusterView{}
	}
	v := clusterView{applies: true, agreed: i.Agreed()}
	if len(v.agreed) >= len(settings.ClusterSettings) {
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
	if !ok {
		value = v.all.provisional(s)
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
