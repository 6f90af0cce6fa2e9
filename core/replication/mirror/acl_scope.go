package mirror

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/mirror/source"
)

// topicNames is a sorted list.
type topicNames []string

// under returns the topics that a pattern covers.
func (names topicNames) under(p acl.Pattern) topicNames {
	switch {
	case p.Type != acl.Topic:
		return nil
	case p.Kind == acl.Literal && p.Name == acl.Wildcard:
		return names
	}
	from, _ := slices.BinarySearch(names, p.Name)
	to := from
	for to < len(names) && (names[to] == p.Name || p.Kind == acl.Prefixed && strings.HasPrefix(names[to], p.Name)) {
		to++
	}
	return names[from:to]
}

// aclScope decides how far a source's ACLs still apply here. It changes nothing.
type aclScope struct {
	img          *metadata.Image
	source       string
	allowIfNoACL bool

	mirrored topicNames // now, or after this visit
	stranded topicNames // those of them that may hold records which the source no longer has
	gone     topicNames // those of them that the source no longer has at all
	promoted topicNames
	// foreign is set if the source has none of the mirrored topics. A reinstalled cluster has the id in its old config file.
	foreign bool
	// estranged is set if it has none of the promoted topics, so nothing shows that their applications came from there.
	estranged bool
}

func (v *visit) aclScope(img *metadata.Image, layout source.Layout) aclScope {
	s := aclScope{img: img, source: v.mirror.Source, allowIfNoACL: v.cfg.policy(img).AllowIfNoACL}
	recognized := false
	for t := range img.Topics() {
		how, _ := img.MirrorTopic(t.ID)
		if how.Source != s.source {
			if v.promoted(img, t.Name) {
				s.promoted = append(s.promoted, t.Name)
			}
			continue
		}
		_, err := layout.Original(v.mirror, t, how)
		s.mirrored, recognized = append(s.mirrored, t.Name), recognized || err == nil
		if err != nil {
			s.gone = append(s.gone, t.Name)
		}
		if err != nil || isHalted(img, t) || v.waiting[t.ID] {
			s.stranded = append(s.stranded, t.Name)
		}
	}
	s.foreign = len(s.mirrored) > 0 && !recognized
	s.estranged = len(s.promoted) > 0 && !s.hasPromotedOriginal(layout)
	for name, t := range layout.Topics {
		if v.expects(img, t) && v.obstacle(img, t) == "" {
			s.mirrored = append(s.mirrored, name)
		}
	}
	for _, names := range []topicNames{s.mirrored, s.stranded, s.gone, s.promoted} {
		slices.Sort(names)
	}
	return s
}

// hasPromotedOriginal goes by the name alone for a topic that an earlier release promoted without recording its ends.
func (s aclScope) hasPromotedOriginal(layout source.Layout) bool {
	replaced := map[string]bool{}
	for _, mark := range s.img.MirrorMarks(s.source, metadata.EndsMark) {
		copied, err := metadata.ParseEndsMark(mark)
		replaced[copied.Topic] = err != nil || copied.SourceID != layout.Topics[copied.Topic].ID
	}
	return slices.ContainsFunc(s.promoted, func(name string) bool { return len(layout.Topics[name].Partitions) > 0 && !replaced[name] })
}

// isHalted reports whether a mirrored topic is paused or has a stopped partition, and so does not follow the source's deletions.
func isHalted(img *metadata.Image, t *metadata.Topic) bool {
	for n := range t.Partitions {
		if img.MirrorPosition(t.ID, int32(n)).Stopped != "" {
			return true
		}
	}
	how, _ := img.MirrorTopic(t.ID)
	mirror, _ := img.Mirror(how.Source)
	return how.Paused || mirror.Paused
}

// isSettled reports whether the applications of promoted topics may depend on an ACL. Any group or transactional id may be theirs.
func (s aclScope) isSettled(b acl.Binding) bool {
	return len(s.promoted.under(b.Pattern)) > 0 || b.Pattern.Type != acl.Topic && len(s.promoted) > 0
}

// restricts reports whether an ACL keeps anyone out. A grant does if a resource without ACLs is open to all.
func (s aclScope) restricts(b acl.Binding) bool { return b.Permission != acl.Allow || s.allowIfNoACL }

func (s aclScope) has(b acl.Binding) bool { return b.CheckTypes() == nil && s.img.ACLs().Has(b) }

func (s aclScope) isCopied(b acl.Binding) bool {
	return s.img.HasMirrorMark(metadata.MarkOfACL(s.source, b))
}

// narrowed turns a new wildcard or prefix that would reach a promoted topic into one ACL for each mirrored topic.
func (s aclScope) narrowed(b acl.Binding) (all []acl.Binding) {
	if len(s.promoted.under(b.Pattern)) == 0 || s.has(b) {
		return []acl.Binding{b}
	}
	for _, name := range s.mirrored.under(b.Pattern) {
		b.Pattern = acl.Pattern{Type: acl.Topic, Kind: acl.Literal, Name: name}
		all = append(all, b)
	}
	return all
}

func (s aclScope) mayAdd(b acl.Binding) bool {
	if s.isSettled(b) {
		return !s.estranged && !s.restricts(b) && !s.isCopied(b) // or an operator has removed it here
	}
	return s.restricts(b) || !namesOneTopic(b) || len(s.gone.under(b.Pattern)) == 0 // it may be meant for a new topic with that name
}

func (s aclScope) mayRemove(b acl.Binding) bool {
	guards := s.restricts(b) && len(s.stranded.under(b.Pattern)) > 0
	return !s.has(b) || !guards && !s.isSettled(b)
}

// withheld returns the restrictions that are not copied. New grants on their resources would allow too much without them.
func (s aclScope) withheld(theirs []acl.Binding) []acl.Binding {
	return slices.DeleteFunc(slices.Clone(theirs), func(b acl.Binding) bool { return !s.restricts(b) || s.has(b) || s.mayAdd(b) })
}

// distrusted returns the new grants that an estranged source may not add.
func (s aclScope) distrusted(theirs []acl.Binding) (grants []string) {
	for _, b := range theirs {
		if s.estranged && s.isSettled(b) && !s.restricts(b) && !s.has(b) && !s.isCopied(b) {
			grants = append(grants, b.String())
		}
	}
	return grants
}

func overlap(a, b acl.Pattern) bool {
	covers := func(p acl.Pattern, name string) bool {
		return p.Name == name || p.Name == acl.Wildcard || p.Kind == acl.Prefixed && strings.HasPrefix(name, p.Name)
	}
	return a.Type == b.Type && (covers(a, b.Name) || covers(b, a.Name))
}

// changes puts what restricts before what permits, so that no client may do more at any step than before or after.
func (s aclScope) changes(theirs []acl.Binding) []controller.MirroredRule {
	if s.foreign {
		return nil
	}
	wanted, withheld := map[string]bool{}, s.withheld(theirs)
	added, removed := map[bool][]controller.MirroredRule{}, map[bool][]controller.MirroredRule{} // by whether they allow
	for _, b := range theirs {
		mark, allows := metadata.MarkOfACL(s.source, b).Name, b.Permission == acl.Allow
		wanted[mark] = true
		if !s.has(b) && s.mayAdd(b) && !slices.ContainsFunc(withheld, func(d acl.Binding) bool { return overlap(b.Pattern, d.Pattern) }) {
			added[allows] = append(added[allows], controller.MirroredRule{Mark: mark, ACL: &metadata.ACLRecord{Binding: b}})
		}
	}
	for _, mark := range s.img.MirrorMarks(s.source, metadata.ACLMark) {
		if wanted[mark] {
			continue
		}
		if b, err := metadata.ParseACLMark(mark); err == nil && s.mayRemove(b) { // differences names a grant that stays
			allows := b.Permission == acl.Allow
			removed[allows] = append(removed[allows], controller.MirroredRule{Mark: mark, ACL: &metadata.ACLRecord{Binding: b, Remove: true}})
		}
	}
	if s.allowIfNoACL { // a resource that loses its last ACL is open to all
		return slices.Concat(added[false], added[true], removed[true], removed[false])
	}
	return slices.Concat(removed[true], added[false], added[true], removed[false])
}

// concerns reports whether the source should have a grant that exists here.
func (s aclScope) concerns(b acl.Binding) bool {
	switch b.Pattern.Type {
	case acl.Topic:
		return len(s.mirrored.under(b.Pattern)) > 0
	case acl.Cluster:
		return s.isCopied(b)
	}
	return true
}

// differences describes what clients may do here after the changes, but not at the source. That has all, of which wanted belong here.
func (s aclScope) differences(all, wanted []acl.Binding, changes []controller.MirroredRule) (lines []string) {
	explained := map[acl.Binding]bool{}
	for _, b := range slices.Concat(all, wanted) {
		explained[b] = true
	}
	for _, c := range changes {
		explained[c.ACL.Binding] = true
	}
	var extra, withheld []string
	for _, b := range s.img.ACLs().Find(acl.AnyBinding()) {
		if b.Permission == acl.Allow && !explained[b] && s.concerns(b) {
			extra = append(extra, b.String())
		}
	}
	for _, b := range s.withheld(wanted) {
		withheld = append(withheld, b.String())
	}
	if s.foreign {
		lines = append(lines, "the source shows none of the mirrored topics, and may have been reinstalled; no ACLs, quotas or new topics are copied until each of those is back, promoted or deleted here")
	}
	if grants := s.distrusted(wanted); len(grants) > 0 {
		lines = append(lines, "the source has none of the promoted topics, and may have been reinstalled, so these grants are not copied: "+listed(grants)+"; add those that should apply here")
	}
	if len(extra) > 0 {
		lines = append(lines, "the source does not have these grants: "+listed(extra)+"; revoke each with 'quorate acl remove', or add it at the source if a client needs it")
	}
	if len(withheld) > 0 {
		lines = append(lines, "these ACLs, and new grants on their resources, are not copied, because they could lock out the applications of promoted topics: "+listed(withheld)+"; add those that should apply here")
	}
	return lines
}
