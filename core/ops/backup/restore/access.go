package restore

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
)

// access plans the ACLs that keep a restore from giving anyone new access. ACLs bind to names, so another name or another
// cluster would leave the original's behind.
type access struct {
	*run
	then, now, after *regime // at the point, before the restore, and after it
	sameCluster      bool

	carried []acl.Binding
	gained  map[string][]string // topics, by who gains what
}

// planAccess returns the ACLs to add before the given rules, and warns of the access that clients gain regardless.
func (r *run) planAccess(rules []rule) (carried []rule) {
	img := r.state.Image
	a := &access{run: r, sameCluster: r.point.Cluster == img.ClusterID && r.point.Founding == img.Founding, gained: map[string][]string{}}
	a.then, a.now, a.after = newRegime(a.originalPolicy(), r.original.ACLs()), newRegime(r.policy(), img.ACLs()), newRegime(r.policy(), img.ACLs())
	for _, each := range rules {
		if rec, ok := each.records[0].(metadata.ACLRecord); ok {
			a.after.add(rec.Binding)
		}
	}
	for _, t := range r.unfinished() {
		a.guardTopic(t)
	}
	a.compareOtherTopics()
	a.warnOfGains()
	for _, b := range a.carried {
		rec := metadata.ACLRecord{Binding: b}
		carried = append(carried, rule{ruleName(rec), []metadata.Record{rec}})
	}
	return carried
}

func (r *run) policy() acl.Policy {
	a := r.state.Access
	return acl.Policy{Enabled: r.state.EnforcesACLs, SuperUsers: a.SuperUsers, AllowIfNoACL: a.AllowIfNoACL}
}

// originalPolicy guesses for a point that lacks the policy.
func (a *access) originalPolicy() acl.Policy {
	switch {
	case a.point.Policy != nil:
		return acl.Policy(*a.point.Policy)
	case a.sameCluster:
		return a.policy()
	}
	return acl.Policy{Enabled: a.original.ACLs().Len() > 0, SuperUsers: a.policy().SuperUsers}
}

// guardsOf returns the guards of a topic's records so far. While the original exists, its present ACLs have replaced the point's.
func (a *access) guardsOf(t *Topic) (all []guard) {
	ours, exists := a.state.Image.Topic(t.From)
	if !exists || fmt.Sprintf("%x", ours.ID[:]) != t.saved.ID || !a.sameCluster {
		all = append(all, guard{a.then, t.From})
	}
	if a.sameCluster && t.Name != t.From {
		all = append(all, guard{a.now, t.From})
	}
	return slices.DeleteFunc(all, func(g guard) bool { return !g.policy.Enabled })
}

// guardTopic carries a topic's restrictions over, and notes the gains that remain.
func (a *access) guardTopic(t *Topic) {
	guards, ours, oldName := a.guardsOf(t), guard{a.after, t.Name}, guard{a.now, t.From}
	var denials, grants []acl.Binding
	var grantor *regime
	for _, g := range guards {
		if all := g.bindings(t.Name); len(all) > 0 {
			denials, grants, grantor = append(denials, withPermission(all, acl.Deny)...), withPermission(all, acl.Allow), g.regime
		}
	}
	if t.Name != t.From && oldName.policy.Enabled {
		denials = append(denials, withPermission(oldName.bindings(t.Name), acl.Deny)...)
	}
	if !ours.policy.AllowIfNoACL || len(ours.bindings("")) > 0 { // otherwise the name is open to all, and grants only restrict it
		grants = nil
	}
	if grantor == a.then {
		grants = a.withoutRevoked(grants, t)
	}
	a.carry(ours, slices.Concat(denials, grants))
	for _, g := range guards {
		if t.Name != t.From {
			a.carry(ours, a.denialsFor(gainsOf(g, ours), oldName, t.Name))
		}
	}
	for _, g := range guards {
		a.noteGains(g, ours)
	}
}

// withoutRevoked leaves out those of the point's grants that the cluster no longer has. A grant to the login takes their
// place, because the topic would be open to all without any.
func (a *access) withoutRevoked(grants []acl.Binding, t *Topic) (kept []acl.Binding) {
	present := guard{a.now, t.From}.bindings(t.Name)
	for _, b := range grants {
		if rec := (metadata.ACLRecord{Binding: b}); a.staysRemoved(rec) && !slices.Contains(present, b) {
			a.LeftOut = append(a.LeftOut, ruleName(rec))
		} else {
			kept = append(kept, b)
		}
	}
	if login := a.login().Principal; len(kept) < len(grants) && login != "" {
		own := acl.Binding{Pattern: literal(t.Name), Principal: login, Host: acl.Wildcard, Operation: acl.All, Permission: acl.Allow}
		kept = slices.Insert(kept, 0, own) // first, or carry would skip the others for shutting the login out
	}
	return kept
}

func withPermission(all []acl.Binding, p acl.Permission) []acl.Binding {
	return slices.DeleteFunc(slices.Clone(all), func(b acl.Binding) bool { return b.Permission != p || b.Operation == acl.Create })
}

// denialsFor returns denials of what users gain only through the new name. One for every user would shut out the rightful ones too.
func (a *access) denialsFor(gains []gain, oldName guard, newName string) (all []acl.Binding) {
	for _, g := range gains {
		if g.Principal == acl.Everyone || g.Principal == a.login().Principal {
			continue
		}
		operations := slices.DeleteFunc(slices.Clone(g.operations), func(o acl.Operation) bool { return oldName.permits(g.Client, o) })
		if g.outsider && len(operations) == len(g.operations) {
			operations = []acl.Operation{acl.All}
		}
		for _, o := range operations {
			all = append(all, acl.Binding{Pattern: literal(newName), Principal: g.Principal, Host: g.Host, Operation: o, Permission: acl.Deny})
		}
	}
	return all
}

// carry adds the bindings that do not apply to a topic yet, except those that would stop this restore.
func (a *access) carry(ours guard, bindings []acl.Binding) {
	if len(bindings) == 0 {
		return
	}
	has := map[acl.Binding]bool{}
	for _, b := range ours.bindings(ours.topic) {
		has[b] = true
	}
	for _, b := range bindings {
		if has[b] {
			continue
		}
		has[b] = true
		if a.after.add(b); a.mayRestore(ours) {
			a.carried = append(a.carried, b)
		} else {
			a.after.remove(b)
		}
	}
}

// compareOtherTopics notes what the restored ACLs allow on the topics that the cluster has already.
func (a *access) compareOtherTopics() {
	if a.after.set.Len() == a.now.set.Len()+len(a.carried) {
		return
	}
	restored := map[string]bool{}
	for _, t := range a.unfinished() {
		restored[t.Name] = true
	}
	for t := range a.state.Image.Topics() {
		if !restored[t.Name] && !settings.IsInternalTopic(t.Name) {
			a.noteGains(guard{a.now, t.Name}, guard{a.after, t.Name})
		}
	}
}

func (a *access) noteGains(before, after guard) {
	if !after.policy.Enabled {
		return
	}
	for _, g := range gainsOf(before, after) {
		a.gained[g.String()] = append(a.gained[g.String()], after.topic)
	}
}

func (a *access) warnOfGains() {
	const maxNames = 20
	if a.then.policy.Enabled && !a.after.policy.Enabled {
		a.warn("this cluster does not enforce ACLs, so every client can read the restored records; set authorizer.enable")
	}
	for _, who := range slices.Sorted(maps.Keys(a.gained)) {
		topics := slices.Compact(slices.Sorted(slices.Values(a.gained[who])))
		if more := len(topics) - maxNames; more > 0 {
			topics = append(topics[:maxNames], fmt.Sprintf("and %d more", more))
		}
		a.warn("new access: %s on topic %s; 'quorate acl' can restrict that before the restore", who, strings.Join(topics, ", "))
	}
}

func (r *run) login() acl.Client {
	return acl.Client{Principal: r.state.Access.Principal, Host: r.state.Access.Host}
}

// mayRestore reports whether the login may restore a topic.
func (r *run) mayRestore(g guard) bool {
	c := r.login()
	creates := g.permits(c, acl.Create) || g.allows(c, acl.Create, acl.TheCluster)
	return creates && g.permits(c, acl.Write) && g.permits(c, acl.Describe)
}

// checkLogin fails if the restored ACLs would shut this command out halfway.
func (r *run) checkLogin() error {
	c := r.login()
	if c == (acl.Client{}) || r.state.Image.ACLs().Len() == r.present.Image.ACLs().Len() {
		return nil
	}
	after := newRegime(r.policy(), r.state.Image.ACLs())
	refuse := func(what string) error {
		return fmt.Errorf("with the backup's ACLs, %s may not %s, so the restore could not finish; log in as one of super.users", c.Principal, what)
	}
	if !after.allows(c, acl.Alter, acl.TheCluster) || !after.allows(c, acl.Describe, acl.TheCluster) {
		return refuse("alter and describe the cluster")
	}
	for _, t := range r.unfinished() {
		if !r.mayRestore(guard{after, t.Name}) {
			return refuse("create, describe and write topic " + t.Name)
		}
	}
	return nil
}
