package restore

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
)

// rule is a user, an ACL, a quota or settings. Its records apply together.
type rule struct {
	name    string
	records []metadata.Record
}

// isLimit reports whether the rule is a quota, or a setting of all brokers that topics do not inherit. Those could slow the
// restore or shut it out, so they come after the records.
func (each rule) isLimit() bool {
	switch rec := each.records[0].(type) {
	case metadata.ClientQuotaRecord:
		return true
	case metadata.ConfigRecord:
		return rec.Resource == allBrokers && !slices.ContainsFunc(settings.Topics, func(def settings.Setting) bool {
			return slices.ContainsFunc(def.Inherits, func(from settings.Synonym) bool { return from.Name == rec.Name })
		})
	}
	return false
}

// stage says when a rule is added.
type stage int

const (
	firstStage stage = iota
	// Users follow the ACLs. A cluster that has one of them counts as the point's own, so a repeated restore would add no grant.
	userStage
	limitStage
)

func (each rule) stage() stage {
	if _, isUser := each.records[0].(metadata.ScramCredentialRecord); isUser {
		return userStage
	}
	if each.isLimit() {
		return limitStage
	}
	return firstStage
}

// noteAdded lists a rule in the result. Consecutive rules with the same name share an entry.
func (r *run) noteAdded(each rule) {
	if len(r.Added) == 0 || r.Added[len(r.Added)-1] != each.name {
		r.Added = append(r.Added, each.name)
	}
	for _, rec := range each.records {
		c, isSetting := rec.(metadata.ConfigRecord)
		if !isSetting {
			continue
		}
		if r.Values == nil {
			r.Values = map[string]map[string]string{}
		}
		if r.Values[each.name] == nil {
			r.Values[each.name] = map[string]string{}
		}
		r.Values[each.name][c.Name] = *c.Value
	}
}

// anticipate lists the rules in the result, and lets the rest of the plan see the cluster as it will be when the topics are created.
func (r *run) anticipate(rules []rule) error {
	delta := metadata.NewDelta(r.state.Image)
	for _, each := range rules {
		r.noteAdded(each)
		if each.isLimit() {
			continue
		}
		if err := delta.ReplayAll(each.records); err != nil {
			return fmt.Errorf("%s: %w", each.name, err)
		}
	}
	r.state.Image = delta.Snapshot()
	return nil
}

// planRules returns the rules that the cluster lacks, with all denials before the first user or grant.
func (r *run) planRules() []rule {
	var denials, others []rule
	for _, rec := range r.original.Records() {
		name := ruleName(rec)
		binding, isACL := rec.(metadata.ACLRecord)
		switch last := len(others) - 1; {
		case name == "":
		case r.state.Image.Defines(rec):
			r.Kept = append(r.Kept, name)
		case r.staysRemoved(rec):
			r.LeftOut = append(r.LeftOut, name)
		case !r.mayAdd(rec):
		case isACL && binding.Binding.Permission == acl.Deny:
			denials = append(denials, rule{name, []metadata.Record{rec}})
		case last >= 0 && others[last].name == name && !isACL:
			others[last].records = append(others[last].records, rec)
		default:
			others = append(others, rule{name, []metadata.Record{rec}})
		}
	}
	r.Kept = slices.Compact(r.Kept)
	r.warnOfDifferences(r.original)
	return slices.Concat(denials, others)
}

// staysRemoved reports whether a record that the cluster lacks would undo the cluster's own removal of a user or a grant.
func (r *run) staysRemoved(rec metadata.Record) bool {
	switch rec := rec.(type) {
	case metadata.ScramCredentialRecord:
		return r.ownPoint && !r.opts.Rollback.Covers(acl.UserPrefix+rec.User)
	case metadata.ACLRecord:
		return r.ownPoint && rec.Binding.Permission == acl.Allow && !r.opts.Rollback.Covers(rec.Binding.Principal)
	}
	return false
}

func (r *run) warnOfLeftOut() {
	r.LeftOut = slices.Compact(slices.Sorted(slices.Values(r.LeftOut)))
	switch {
	case len(r.LeftOut) == 0:
	case r.opts.all():
		r.warn("users and grants that this cluster has removed are left out; to bring them back, run this with --restore-user NAME, or with --accept-old-access for all")
	default:
		r.warn("grants that this cluster has removed are left out; 'quorate acl add' gives them again")
	}
}

// warnOfDifferences warns of the topics and mirrors that the original cluster had and this one will lack.
func (r *run) warnOfDifferences(img *metadata.Image) {
	var lacking []string
	for t := range img.Topics() {
		if !settings.IsInternalTopic(t.Name) && r.point.Topic(t.Name) == nil {
			lacking = append(lacking, t.Name)
		}
	}
	if len(lacking) > 0 {
		r.warn("these topics were left out of the point, and are not restored: %s", strings.Join(slices.Sorted(slices.Values(lacking)), ", "))
	}
	for _, m := range img.Mirrors() {
		r.warn("mirror %s is not restored; its topics become ordinary ones", m.Source)
	}
}

var allBrokers = metadata.ConfigResource{Type: metadata.BrokerResource}

// ruleName names the rule that a record belongs to. It returns "" for records that describe a topic, a group or the
// original cluster itself.
func ruleName(rec metadata.Record) string {
	switch rec := rec.(type) {
	case metadata.ScramCredentialRecord:
		return "user " + rec.User
	case metadata.ACLRecord:
		return "ACL " + rec.Binding.String()
	case metadata.ClientQuotaRecord:
		return fmt.Sprintf("quota %s of %s", rec.Kind, rec.Entity)
	case metadata.ConfigRecord:
		switch {
		case rec.Resource == allBrokers:
			return "setting " + rec.Name
		case rec.Resource.Type == metadata.ClientMetricsResource:
			return "settings of client metrics " + rec.Resource.Name
		}
	}
	return ""
}

// mayAdd reports whether a record may be added to the cluster, and warns if not.
func (r *run) mayAdd(rec metadata.Record) bool {
	c, _ := rec.(metadata.ConfigRecord)
	if c.Resource != allBrokers {
		return true
	}
	err := r.checkDefault(c)
	if err != nil {
		r.warn("the cluster-wide setting %s=%s is left out: %v", c.Name, *c.Value, err)
	}
	return err == nil
}

// checkDefault fails if a cluster-wide setting would change an existing topic, which could delete its records. It also
// fails if the setting describes the original's machines, or names a backend that a broker cannot run.
func (r *run) checkDefault(c metadata.ConfigRecord) error {
	if settings.DescribesMachines(c.Name) {
		return errors.New("it describes the original's machines; choose a value for these with 'quorate broker config set', if they need one")
	}
	if settings.DecidesAccess(c.Name) {
		return errors.New("it decides who may use this cluster; set it with 'quorate broker config set', if that is what you want")
	}
	if err := checkLifetime(r.state, c); err != nil {
		return err
	}
	delta, after := metadata.NewDelta(r.state.Image), r.state
	if err := delta.ReplayAll([]metadata.Record{c}); err != nil {
		return err
	}
	after.Image = delta.Snapshot()
	for t := range r.state.Image.Topics() {
		if settings.IsInternalTopic(t.Name) {
			continue
		}
		was, next := r.state.Config(t.Name), after.Config(t.Name)
		for _, def := range settings.Topics {
			old, _, _ := was.Value(def.Name)
			if value, _, _ := next.Value(def.Name); value != old {
				return fmt.Errorf("it would change %s of the existing topic %s", def.Name, t.Name)
			}
		}
	}
	if backend := settings.Fold(*c.Value); c.Name == settings.Replication && backend != metadata.InSyncReplicas {
		return checkBackend(r.state.Image, backend)
	}
	return nil
}
