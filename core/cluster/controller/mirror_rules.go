package controller

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// copyRules applies ACLs and quotas in order, up to the first that is refused. Those that an operator has made here stay as they are.
func (d mirrorDecider) copyRules(rules []MirroredRule) (err error) {
	users := d.security.userNames()
	for _, r := range rules {
		switch {
		case err != nil || !d.mirror.ACLs:
			return err
		case r.ACL != nil:
			err = d.copyACL(*r.ACL, d.mark(metadata.ACLMark, r.Mark, r.ACL.Remove), users)
		case r.Quota != nil:
			err = d.copyQuota(*r.Quota, d.mark(metadata.QuotaMark, r.Mark, r.Quota.Rate == 0))
		}
	}
	return err
}

func (d mirrorDecider) copyACL(rec metadata.ACLRecord, mark metadata.MirrorMarkRecord, users userNames) error {
	switch exists := d.draft.delta.ACLs().Has(rec.Binding); {
	case rec.Remove && exists && d.img.HasMirrorMark(mark.MirrorMark):
		return d.draft.stage(rec, mark)
	case rec.Remove:
		return d.draft.stage(mark)
	case exists:
		return nil
	case d.draft.delta.ACLs().Len() >= maxSecurityEntries:
		return errTooMany("ACLs")
	}
	// A denial of a resource that cannot exist has no effect at the source either.
	if err := checkBinding(rec.Binding, users); err != nil && (rec.Binding.Check() != nil || rec.Binding.CheckResource() == nil) {
		return protocol.Errorf(protocol.InvalidRequest, "no further ACLs are copied until this one can be: %v: %v", rec.Binding, err)
	}
	return d.draft.stage(rec, mark)
}

func (d mirrorDecider) copyQuota(rec metadata.ClientQuotaRecord, mark metadata.MirrorMarkRecord) error {
	rates, exists := d.draft.delta.Quotas()[rec.Entity]
	switch {
	case rates[rec.Kind] != 0 && !d.img.HasMirrorMark(mark.MirrorMark):
		return nil
	case rates[rec.Kind] == rec.Rate:
		return d.draft.stage(mark)
	case !exists && len(d.draft.delta.Quotas()) >= maxSecurityEntries:
		return errTooMany("quota entities")
	}
	return d.draft.stage(rec, mark)
}

// changeGroups changes groups' settings as a client would, and returns for each change why it is refused, or "".
func (d mirrorDecider) changeGroups(groups []GroupChange, dryRun bool) []string {
	refused := make([]string, len(groups))
	for i, g := range groups {
		var changes []change
		for _, name := range slices.Sorted(maps.Keys(g.Values)) {
			c := change{name: name, op: kmsg.IncrementalAlterConfigOpSet, value: g.Values[name]}
			if c.value == nil {
				c.op = kmsg.IncrementalAlterConfigOpDelete
			}
			changes = append(changes, c)
		}
		resource := metadata.ResourceOf(metadata.GroupResource, g.Group)
		if err := d.settings.alterConfig(resource, changes, map[metadata.ConfigResource]bool{}, dryRun); err != nil {
			refused[i] = refusalText(err)
		}
	}
	return refused
}
