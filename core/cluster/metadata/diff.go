package metadata

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Difference is one mismatch between two images.
type Difference struct {
	// Kind is topic, partition, config, broker, cluster, producer ids, user, acl, quota, loglet,
	// or records for anything that this version cannot name.
	Kind string `json:"kind"`
	Name string `json:"name"` // orders, orders-3, topic orders, 1
	// Field names the differing field as in a record: "leader epoch". It is empty if one image lacks
	// the whole object.
	Field string `json:"field,omitempty"`
	// A and B are the values in the two images; nil means absent.
	A *string `json:"a"`
	B *string `json:"b"`
}

// Diff returns the differences between two images, ordered by kind and name. It is empty if and
// only if SameRecords is true: log positions are not compared.
func Diff(a, b *Image) []Difference {
	left, right := describe(a), describe(b)
	names := maps.Clone(left)
	maps.Copy(names, right)
	order := func(a, b object) int {
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.name, b.name), cmp.Compare(a.number, b.number))
	}
	var out []Difference
	for _, t := range slices.SortedFunc(maps.Keys(names), order) {
		out = append(out, t.compare(left[t], right[t])...)
	}
	if len(out) == 0 && !a.SameRecords(b) {
		out = append(out, Difference{
			Kind: "records", A: new(fmt.Sprint(len(a.Records()))), B: new(fmt.Sprint(len(b.Records()))),
			Field: "something that this version has no name for",
		})
	}
	return out
}

// object identifies a part of an image. Its rank orders kinds, and its number orders the
// partitions of a topic.
type object struct {
	rank   int
	name   string
	number int32
}

const (
	rankCluster = iota
	rankBroker
	rankTopic
	rankPartition
	rankConfig
	rankProducerIDs
	rankUser
	rankACL
	rankQuota
	rankLoglet
)

var kinds = [...]string{"cluster", "broker", "topic", "partition", "config", "producer ids", "user", "acl", "quota", "loglet"}

// fields lists an object's fields in display order.
type fields []field

type field struct{ name, value string }

func (f fields) value(name string) *string {
	for i := range f {
		if f[i].name == name {
			return &f[i].value
		}
	}
	return nil
}

func (f fields) String() string {
	words := make([]string, len(f))
	for i := range f {
		words[i] = f[i].name + " " + f[i].value
	}
	return strings.Join(words, ", ")
}

func (t object) compare(a, b fields) (out []Difference) {
	d := Difference{Kind: kinds[t.rank], Name: t.name}
	switch t.rank {
	case rankPartition:
		d.Name = fmt.Sprintf("%s-%d", t.name, t.number)
	case rankLoglet:
		d.Name = strings.TrimLeft(t.name, " ")
	}
	whole := t.rank != rankConfig // settings are reported one by one
	switch {
	case whole && a == nil:
		d.B = new(b.String())
		return []Difference{d}
	case whole && b == nil:
		d.A = new(a.String())
		return []Difference{d}
	}
	for _, f := range union(a, b) {
		d.Field, d.A, d.B = f, a.value(f), b.value(f)
		if d.A == nil || d.B == nil || *d.A != *d.B {
			out = append(out, d)
		}
	}
	return out
}

// union returns the names of all fields, starting with those of a.
func union(a, b fields) (names []string) {
	for _, f := range a {
		names = append(names, f.name)
	}
	for _, f := range b {
		if a.value(f.name) == nil {
			names = append(names, f.name)
		}
	}
	return names
}

// describe converts an image into objects with fields.
func describe(i *Image) map[object]fields {
	out := map[object]fields{
		{rank: rankCluster}: {
			{"id", i.ClusterID},
			{"founding", i.Founding},
			{"next broker epoch", fmt.Sprint(i.NextBrokerEpoch)},
			{"next replica id", fmt.Sprint(i.NextReplicaID)},
			{"feature level", fmt.Sprint(i.FeatureLevel)},
		},
		{rank: rankProducerIDs}: {{"next", fmt.Sprint(i.NextProducerID)}},
	}
	for b := range i.Brokers() {
		out[object{rank: rankBroker, name: fmt.Sprint(b.ID)}] = fields{
			{"epoch", fmt.Sprint(b.Epoch)},
			{"incarnation", b.Incarnation.String()},
			{"replica", fmt.Sprint(b.Replica)},
			{"directory", b.Directory.String()},
			{"feature level", fmt.Sprint(b.FeatureLevel)},
			{"rack", b.Rack},
			{"listeners", endpoints(b.Listeners...)},
			{"cluster listener", endpoints(b.Cluster)},
			{"fenced", fmt.Sprint(b.Fenced)},
			{"in controlled shutdown", fmt.Sprint(b.InControlledShutdown)},
			{"stamp", fmt.Sprint(b.DiskEpoch)},
			{"sidelined", b.Sidelined},
			{"sidelinings", fmt.Sprint(b.Sidelinings)},
		}
	}
	for t := range i.Topics() {
		out[object{rank: rankTopic, name: t.Name}] = fields{{"id", t.ID.String()}, {"partitions", fmt.Sprint(len(t.Partitions))}}
		for n, p := range t.Partitions {
			out[object{rankPartition, t.Name, int32(n)}] = fields{
				{"replicas", fmt.Sprint(p.Replicas)},
				{"isr", fmt.Sprint(p.ISR)},
				{"leader", fmt.Sprint(p.Leader)},
				{"leader epoch", fmt.Sprint(p.LeaderEpoch)},
				{"partition epoch", fmt.Sprint(p.PartitionEpoch)},
				{"unclean epoch", fmt.Sprint(p.UncleanEpoch)},
				{"eligible leaders", fmt.Sprint(p.ELR)},
				{"birth", fmt.Sprint(p.Birth)},
				{"adding", fmt.Sprint(p.Adding)},
				{"removing", fmt.Sprint(p.Removing)},
			}
		}
	}
	for r, set := range i.allConfigs() {
		if r == FilesResource { // it follows the config files, which no archive changes
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(set)) {
			t := object{rank: rankConfig, name: r.String()}
			out[t] = append(out[t], field{name, set[name]})
		}
	}
	describeSecurity(i, out)
	describeLoglets(i, out)
	describeMirrors(i, out)
	describeTiers(i, out)
	return out
}

// describeLoglets adds only what an image has, so that the output for other clusters does not mention loglets.
func describeLoglets(i *Image, out map[object]fields) {
	add := func(t object, name, value string) { out[t] = append(out[t], field{name, value}) }
	if i.nextLoglet > 0 {
		add(object{rank: rankCluster}, "next loglet", fmt.Sprint(i.nextLoglet))
	}
	for b := range i.Brokers() {
		for _, o := range b.Offers {
			value := cmp.Or(o.Unable, o.Trouble, fmt.Sprintf("%d groups at %s", o.MaxGroups, o.Address))
			add(object{rank: rankBroker, name: fmt.Sprint(b.ID)}, "topics on "+o.Backend, value)
		}
	}
	for t := range i.Topics() {
		for n, p := range t.Partitions {
			if p.Slot != nil {
				add(object{rankPartition, t.Name, int32(n)}, "loglet", describeSlot(*p.Slot))
			}
		}
	}
	for l := range i.Loglets() {
		members := make([]string, len(l.Members))
		for n, m := range l.Members {
			members[n] = fmt.Sprintf("%d=%s/%d", m.BrokerID, m.Address, m.ReplicaID)
		}
		out[object{rank: rankLoglet, name: fmt.Sprintf("%20d", l.ID)}] = fields{ // padded, so that it sorts as a number
			{"backend", l.Backend},
			{"members", strings.Join(members, " ")},
			{"terms", fmt.Sprint(l.Terms)},
			{"leader", fmt.Sprint(l.Leader)},
			{"in sync", fmt.Sprint(l.InSync)},
			{"formed", fmt.Sprint(l.Formed)},
			{"returning", fmt.Sprint(l.Returning)},
			{"ending", l.Ending},
			{"slots", fmt.Sprint(l.Slots)},
		}
	}
}

func describeSlot(s Slot) string {
	if s.Stage == Joining {
		return fmt.Sprintf("joining %d", s.Loglet)
	}
	text := fmt.Sprintf("%d, joined as number %d at offset %d", s.Loglet, s.Number, s.Offset)
	if s.Stage == Leaving {
		return "leaving " + text
	}
	return text
}

func describeSecurity(i *Image, out map[object]fields) {
	for _, rec := range i.appendSecurity(nil) {
		var t object
		var f field
		switch rec := rec.(type) {
		case ScramCredentialRecord:
			t, f = object{rank: rankUser, name: rec.User}, field{rec.Mechanism.String(), rec.Credential.String()}
		case ACLRecord:
			b := rec.Binding
			t, f = object{rank: rankACL, name: b.String()}, field{"permission", b.Permission.String()}
		case ClientQuotaRecord:
			t, f = object{rank: rankQuota, name: rec.Entity.String()}, field{rec.Kind.String(), strconv.FormatFloat(rec.Rate, 'f', -1, 64)}
		}
		out[t] = append(out[t], f)
	}
}

func endpoints(list ...Endpoint) string {
	words := make([]string, len(list))
	for i, e := range list {
		words[i] = fmt.Sprintf("%s=%s:%d/%s", e.Name, e.Host, e.Port, e.Security)
	}
	return strings.Join(words, " ")
}

// String returns a human-readable name of the resource.
func (r ConfigResource) String() string {
	switch {
	case r.Type == TopicResource:
		return "topic " + r.Name
	case r.Type == BrokerResource && r.Name == "":
		return "all brokers"
	case r.Type == BrokerResource:
		return "broker " + r.Name
	case r.Type == GroupResource:
		return "group " + r.Name
	case r.Type == ClientMetricsResource:
		return "client metrics " + r.Name
	default:
		return fmt.Sprintf("resource %d %s", r.Type, r.Name)
	}
}
