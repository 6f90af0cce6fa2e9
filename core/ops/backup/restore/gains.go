package restore

import (
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/cluster/acl"
)

// topicOperations are those that reach an existing topic.
var topicOperations = slices.DeleteFunc(slices.Clone(acl.Topic.Operations()), func(o acl.Operation) bool { return o == acl.Create })

// regime is what decides on the requests to a cluster.
type regime struct {
	policy   acl.Policy
	set      acl.Set
	patterns map[acl.Pattern][]acl.Binding // those of topics
}

func newRegime(policy acl.Policy, set *acl.Set) *regime {
	g := &regime{policy: policy, patterns: map[acl.Pattern][]acl.Binding{}}
	for _, b := range set.Find(acl.AnyBinding()) {
		g.add(b)
	}
	return g
}

func (g *regime) add(b acl.Binding) {
	if !g.set.Has(b) && b.Pattern.Type == acl.Topic {
		g.patterns[b.Pattern] = append(g.patterns[b.Pattern], b)
	}
	g.set.Add(b)
}

func (g *regime) remove(b acl.Binding) {
	g.patterns[b.Pattern] = slices.DeleteFunc(g.patterns[b.Pattern], func(other acl.Binding) bool { return other == b })
	g.set.Remove(b)
}

func (g *regime) allows(c acl.Client, o acl.Operation, r acl.Resource) bool {
	return g.policy.Decide(&g.set, c, o, r).Allowed
}

// guard is a regime as it applies to one name of a topic.
type guard struct {
	*regime
	topic string
}

func (g guard) permits(c acl.Client, o acl.Operation) bool {
	return g.allows(c, o, acl.Resource{Type: acl.Topic, Name: g.topic})
}

// bindings returns the ACLs that cover the topic, each as if it named the topic called as.
func (g guard) bindings(as string) (all []acl.Binding) {
	take := func(kind acl.PatternType, name string) {
		for _, b := range g.patterns[acl.Pattern{Type: acl.Topic, Kind: kind, Name: name}] {
			b.Pattern = literal(as)
			all = append(all, b)
		}
	}
	take(acl.Literal, g.topic)
	for n := range len(g.topic) {
		take(acl.Prefixed, g.topic[:n+1])
	}
	take(acl.Literal, acl.Wildcard)
	return all
}

func literal(topic string) acl.Pattern {
	return acl.Pattern{Type: acl.Topic, Kind: acl.Literal, Name: topic}
}

// gain is what a client may do after a restore, but not before. The principal acl.Everyone and the host acl.Wildcard stand for
// all that no ACL names.
type gain struct {
	acl.Client
	operations []acl.Operation
	outsider   bool // it had no access at all
}

func (g gain) String() string {
	who := g.Principal
	if who == acl.Everyone {
		who = "every user"
	}
	if g.Host != acl.Wildcard {
		who += " from " + g.Host
	}
	var names []string
	for _, o := range g.operations {
		names = append(names, o.String())
	}
	return who + " gains " + strings.Join(names, ", ")
}

// gainsOf returns what after permits and before does not.
func gainsOf(before, after guard) (all []gain) {
	was, is := before.bindings(""), after.bindings("")
	if !before.policy.Enabled || slices.Equal(was, is) && samePolicy(before.policy, after.policy) {
		return nil
	}
	hosts := map[string][]string{acl.Everyone: {acl.Wildcard}} // by principal
	for _, name := range after.policy.SuperUsers {
		hosts[name] = nil
	}
	for _, b := range slices.Concat(was, is) {
		hosts[b.Principal] = append(hosts[b.Principal], b.Host)
	}
	for _, principal := range slices.Sorted(maps.Keys(hosts)) {
		var anywhere []acl.Operation
		for _, host := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(hosts[principal], hosts[acl.Everyone])))) { // the wildcard is first
			g := gain{Principal: principal, Host: host, outsider: true}
			for _, o := range topicOperations {
				if before.permits(g.Client, o) {
					g.outsider = false
				} else if after.permits(g.Client, o) && !slices.Contains(anywhere, o) {
					g.operations = append(g.operations, o)
				}
			}
			if host == acl.Wildcard {
				anywhere = g.operations
			}
			if len(g.operations) > 0 {
				all = append(all, g)
			}
		}
	}
	return all
}

func samePolicy(a, b acl.Policy) bool {
	return a.Enabled == b.Enabled && a.AllowIfNoACL == b.AllowIfNoACL && slices.Equal(a.SuperUsers, b.SuperUsers)
}
