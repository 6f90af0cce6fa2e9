package mirror

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/mirror/copier"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
	"github.com/quorate/quorate/test/must"
)

var payID = metadata.UUID{1}

// scene returns a mirror of everything, with the topics "pay" and "plain" in the given states.
func scene(t *testing.T, states string, more ...metadata.Record) (*visit, *metadata.Image) {
	t.Helper()
	v, err := newOverseer(&Service{}, "old").newVisit(metadata.Mirror{Source: "old", Topics: []string{"*"}})
	must.NoError(t, err)
	v.layout.Topics = map[string]source.Topic{}
	records := []metadata.Record{metadata.ClusterRecord{ID: "here"}, metadata.FeatureLevelRecord{Level: metadata.LatestFeatureLevel}, metadata.RegisterBrokerRecord{ID: 1, Epoch: 1}, metadata.MirrorRecord{Mirror: v.mirror}}
	for i, state := range strings.Fields(states) {
		is := func(list ...string) bool { return slices.Contains(list, state) }
		name, id := []string{"pay", "plain"}[i], metadata.UUID{byte(i + 1)}
		theirs := source.Topic{Name: name, ID: id, Partitions: make([]source.Partition, 1), Unreadable: is("unreadable")}
		if !is("new", "unreadable", "dropped") {
			records = append(records, metadata.TopicRecord{Name: name, ID: id}, metadata.PartitionRecord{TopicID: id, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1})
		}
		if !is("new", "unreadable", "dropped", "promoted", "replaced", "lost", "own") {
			records = append(records, metadata.MirrorTopicRecord{TopicID: id, Source: "old", SourceID: id, Paused: is("paused")})
		}
		if is("promoted", "dropped", "replaced", "lost") {
			records = append(records, metadata.MirrorMarkRecord{Source: "old", Kind: metadata.PromotedMark, Name: name})
		}
		switch state {
		case "replaced":
			ends := metadata.PromotedEnds{Topic: name, SourceID: metadata.UUID{9}}
			records = append(records, metadata.MirrorMarkRecord{Source: "old", Kind: metadata.EndsMark, Name: ends.Mark()})
		case "stopped":
			records = append(records, metadata.MirrorPositionRecord{TopicID: id, Stopped: "overtaken"})
		case "recreated":
			theirs.ID[1]++
		case "waiting":
			v.waiting = map[metadata.UUID]bool{id: true}
		case "grown":
			theirs.Partitions = make([]source.Partition, 2)
		case "deleted", "lost":
			continue
		}
		v.layout.Topics[name] = theirs
	}
	d := metadata.NewDelta(metadata.Empty())
	must.NoError(t, d.ReplayAll(append(records, more...)))
	return v, d.Snapshot()
}

// bindings reads words such as "allow:pay", "deny:p*" and "allow:group".
func bindings(text string) (all []acl.Binding) {
	for word := range strings.FieldsSeq(text) {
		permission, name, _ := strings.Cut(word, ":")
		b := acl.Binding{Pattern: acl.Pattern{Type: acl.Topic, Kind: acl.Literal, Name: name}, Principal: "User:a", Host: "*", Operation: acl.Read, Permission: acl.Allow}
		if permission == "deny" {
			b.Permission = acl.Deny
		}
		switch name {
		case "group":
			b.Pattern.Type = acl.Group
		case "p*":
			b.Pattern.Kind, b.Pattern.Name = acl.Prefixed, "p"
		}
		all = append(all, b)
	}
	return all
}

func wantText(t *testing.T, got, want string) {
	t.Helper()
	if (got == "") != (want == "") || !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestACLChanges(t *testing.T) {
	const extra = "does not have these grants"
	for name, tt := range map[string]struct {
		states, copied, own, theirs string
		open                        bool
		added, removed, named       string
	}{
		"a live topic follows":      {states: "live", copied: "allow:pay deny:pay", theirs: "allow:group", added: "allow:group", removed: "allow:pay deny:pay"},
		"a group's ACLs follow":     {states: "live", copied: "allow:group", theirs: "deny:group", added: "deny:group", removed: "allow:group"},
		"no topic":                  {copied: "allow:*", removed: "allow:*"},
		"a deleted topic":           {states: "deleted live", copied: "allow:pay deny:pay deny:p* deny:*", removed: "allow:pay"},
		"a recreated topic":         {states: "recreated live", copied: "deny:pay", theirs: "allow:pay"},
		"a stopped topic":           {states: "stopped", copied: "deny:pay"},
		"a paused topic":            {states: "paused", copied: "deny:pay"},
		"a discarded copy":          {states: "new live", copied: "deny:pay", removed: "deny:pay"},
		"a grant that guards":       {states: "deleted live", copied: "allow:pay", open: true, named: extra},
		"a reinstalled source":      {states: "recreated new", copied: "allow:group deny:p*", theirs: "allow:*", named: "reinstalled"},
		"a promoted topic":          {states: "promoted live", copied: "allow:pay deny:p* allow:plain", theirs: "deny:pay", removed: "allow:plain"},
		"a moved application":       {states: "promoted live", copied: "allow:group allow:p*", named: extra},
		"wide ACLs after a move":    {states: "promoted new", theirs: "allow:* deny:p*", added: "deny:plain allow:plain"},
		"a new group":               {states: "promoted live", theirs: "allow:group", added: "allow:group"},
		"reopened on an empty site": {states: "lost new", theirs: "allow:group allow:*", added: "allow:plain", named: "reinstalled"},
		"the same, with old names":  {states: "replaced live", theirs: "allow:group", named: "reinstalled"},
		"a fenced group":            {states: "promoted live", theirs: "deny:group allow:group", named: "could lock out"},
		"an earlier grant":          {states: "live", own: "allow:pay", named: extra},
		"an earlier group's grant":  {states: "live own", own: "allow:group", named: extra},
		"a grant on both sides":     {states: "live", own: "allow:pay", theirs: "allow:pay"},
		"another application":       {states: "live own", own: "allow:plain deny:pay"},
		"a waiting topic":           {states: "waiting", copied: "deny:pay", theirs: "allow:pay", added: "allow:pay"},
	} {
		t.Run(name, func(t *testing.T) {
			var records []metadata.Record
			for _, b := range bindings(tt.copied + " " + tt.own) {
				records = append(records, metadata.ACLRecord{Binding: b})
			}
			for _, b := range bindings(tt.copied) {
				records = append(records, metadata.MirrorMarkRecord{MirrorMark: metadata.MarkOfACL("old", b)})
			}
			v, img := scene(t, tt.states, records...)
			v.cfg.Static = metadata.Static{"allow.everyone.if.no.acl.found": fmt.Sprint(tt.open)}
			scope := v.aclScope(img, v.layout)
			wanted := v.acls(scope, bindings(tt.theirs))
			changes, got := scope.changes(wanted), map[bool][]acl.Binding{}
			for _, c := range changes {
				got[c.ACL.Remove] = append(got[c.ACL.Remove], c.ACL.Binding)
			}
			if !slices.Equal(got[false], bindings(tt.added)) || !slices.Equal(got[true], bindings(tt.removed)) {
				t.Errorf("added %v, and removed %v", got[false], got[true])
			}
			wantText(t, strings.Join(scope.differences(bindings(tt.theirs), wanted, changes), "\n"), tt.named)
		})
	}
}

func TestUncopied(t *testing.T) {
	for state, want := range map[string]string{
		"live": "", "promoted": "", "deleted": "", "new": "not been created", "own": "has that name",
		"dropped": "then deleted here", "unreadable": "may not read", "grown": "1 of its 2",
	} {
		v, img := scene(t, state)
		wantText(t, strings.Join(uncopiedLines(v.uncopied(img)), "\n"), want)
	}
}

func TestRetentionAtPromotion(t *testing.T) {
	for _, tt := range []struct {
		state, setting, value string
		checked               bool
		want                  retentionEffect
	}{
		{"live", "segment.ms", "5", true, retentionAsBefore},
		{"live", "retention.ms", "5", true, retentionLifted},
		{"live", "retention.bytes", "5", true, retentionLifted},
		{"live", "retention.ms", "9999999999", true, retentionAsBefore},
		{"live", "segment.ms", "5", false, retentionBegins},
		{"live", "retention.bytes", "5", false, retentionLifted},
		{"live", "retention.ms", "9999999999", false, retentionBegins},
		{"waiting", "retention.ms", "5", false, retentionLifted},
		{"waiting", "segment.ms", "5", false, retentionBegins},
		{"stopped", "retention.ms", "5", false, retentionLifted},
		{"paused", "retention.bytes", "5", false, retentionLifted},
		{"stopped", "retention.ms", "-1", false, retentionAsBefore},
		{"stopped", "cleanup.policy", "compact", false, retentionAsBefore},
	} {
		v, img := scene(t, tt.state, metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.TopicResource, Name: "pay"}, Name: tt.setting, Value: &tt.value})
		pay, _ := img.Topic("pay")
		report := copier.Report{
			Followed: time.Now().Add(-time.Minute),
			State:    mirrors.State(tt.state),
		}
		p := promotion{overseer: v.overseer("old"), img: img, reports: map[copier.ID]copier.Report{{Topic: payID}: report}}
		if got := p.retention(pay, tt.checked); got != tt.want {
			t.Errorf("%+v: got %d", tt, got)
		}
	}
}

func TestPromotionNeedsAWholePartition(t *testing.T) {
	_, img := scene(t, "live")
	for want, tt := range map[string]struct {
		state          mirrors.State
		copied, stable int64
		number, epoch  int32
	}{
		"":                        {copied: 9, stable: 9},
		"lacks offsets 8 to 8":    {copied: 8, stable: 9},
		"still gets records":      {copied: 10, stable: 9},
		"open transaction":        {copied: 8, stable: 8},
		"has stopped":             {copied: 9, stable: 9, state: mirrors.Stopped},
		"is paused":               {copied: 9, stable: 9, state: mirrors.Paused},
		"is new":                  {copied: 9, stable: 9, number: 1},
		"leader has just changed": {copied: 9, stable: 9, epoch: 1},
	} {
		report, key := copier.Report{Agreed: &copier.Agreement{}}, source.Key{Topic: "pay", Number: tt.number}
		report.State, report.End = tt.state, tt.copied
		p := promotion{img: img, reports: map[copier.ID]copier.Report{{Topic: payID}: report}}
		ends := sourceEnds{end: map[source.Key]source.Offset{key: {Offset: 9}}, stable: map[source.Key]source.Offset{key: {Offset: tt.stable}}}
		why, _ := p.incomplete(source.Partition{Key: key, LeaderEpoch: tt.epoch}, ends)
		wantText(t, why, want)
	}
}

func TestTails(t *testing.T) {
	copied, err := metadata.ParseEndsMark(metadata.PromotedEnds{Topic: "pay", SourceID: payID, Ends: []int64{5}}.Mark())
	must.NoError(t, err)
	for want, now := range map[string]metadata.PromotedEnds{
		"[]":            {SourceID: payID, Ends: []int64{5, 0}},
		"[{pay 0 5 6}]": {SourceID: payID, Ends: []int64{6}},
		"[{pay 1 0 2}]": {SourceID: payID, Ends: []int64{5, 2}},
		"[{pay 0 0 3}]": {SourceID: metadata.UUID{9}, Ends: []int64{3}},
	} {
		now.Topic = "pay"
		wantText(t, fmt.Sprint(tailsOf(copied, now)), want)
	}
}

func TestExclusions(t *testing.T) {
	before := metadata.Mirror{Source: "old", Topics: []string{"p*"}, Exclude: []string{"*-tmp"}}
	_, img := scene(t, "", metadata.MirrorRecord{Mirror: before})
	for _, tt := range []struct{ topics, exclude, want, warning string }{
		{"", "", "[p*] [*-tmp]", ""},
		{"", "pii", "[p*] [pii]", "--exclude '*-tmp,pii'"},
		{"", "*-tmp pii", "[p*] [*-tmp pii]", ""},
		{"*-tmp", "", "[*-tmp p*] [*-tmp]", ""},
	} {
		order := mirrors.Order{Source: "old", Topics: strings.Fields(tt.topics), Exclude: slices.Collect(strings.FieldsSeq(tt.exclude))}
		after, err := ordered(img, order)
		must.NoError(t, err)
		wantText(t, fmt.Sprint(after.Topics, after.Exclude), tt.want)
		wantText(t, strings.Join(endedExclusions(before, order), ""), tt.warning)
	}
}

func TestOverlap(t *testing.T) {
	for pair, want := range map[string]bool{
		"allow:pay deny:*": true, "allow:p* deny:pay": true, "allow:pay deny:payroll": false, "allow:group deny:*": false,
	} {
		if b := bindings(pair); overlap(b[0].Pattern, b[1].Pattern) != want {
			t.Errorf("%s: want %t", pair, want)
		}
	}
}
