package controller

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/test/must"
)

// A refresh that began before a forced promotion delivers its changes afterwards.
func TestTakeoverFencesTheRefresh(t *testing.T) {
	records := append(brokerRecords(1), topicRecords("orders", orders, on(1, []int32{1}, 1))...)
	r := testRound(image(t, append(records, metadata.MirrorRecord{Source: "old", ACLs: true}, mirroredOrders)...))
	grant := acl.Binding{Pattern: acl.Pattern{Type: acl.Topic, Kind: acl.Literal, Name: "*"}, Principal: "User:a", Host: "*", Operation: acl.Read, Permission: acl.Allow}
	for _, c := range []MirrorChange{
		{Promote: []PromotedTopic{{ID: orders, Ends: []int64{7}}}},
		{Rules: []MirroredRule{{Mark: "m", ACL: &metadata.ACLRecord{Binding: grant}}}},
		{Groups: []GroupChange{{Group: "g", Values: map[string]*string{"share.isolation.level": new("read_committed")}}}},
		{Topics: []SourceTopic{{Name: "test", Partitions: 1, Replicas: 1}}},
	} {
		c.Source = "old"
		must.NoError(t, r.changeMirror(&mirrorAsk{change: c}))
	}
	img := r.delta.Snapshot()
	if len(r.steps) != 1 || !img.IsTakenOver("old") || len(img.MirrorMarks("old", metadata.EndsMark)) != 1 {
		t.Errorf("got %+v", r.steps)
	}
}

func TestAMirrorChangesGroupsOneStepAtATime(t *testing.T) {
	workers := metadata.ResourceOf(metadata.GroupResource, "workers")
	for dryRun, want := range map[bool]string{true: "map[share.auto.offset.reset:earliest]", false: "map[share.isolation.level:read_committed]"} {
		records := append(brokerRecords(1),
			metadata.ConfigRecord{Resource: workers, Name: "share.auto.offset.reset", Value: new("earliest")})
		if !dryRun {
			records = append(records, metadata.MirrorRecord{Source: "old"})
		}
		r := testRound(image(t, records...))
		a := &mirrorAsk{change: MirrorChange{Source: "old", DryRun: dryRun, Groups: []GroupChange{
			{"workers", map[string]*string{"share.delivery.count.limit": new("20")}},
			{"workers", map[string]*string{"share.isolation.level": new("read_committed")}},
			{"workers", map[string]*string{"share.auto.offset.reset": nil}},
		}}}
		must.NoError(t, r.changeMirror(a))
		if len(a.refused) != 3 || !strings.Contains(a.refused[0], "must be from 2 to 10") || a.refused[1]+a.refused[2] != "" {
			t.Errorf("dry run %t: refused %q", dryRun, a.refused)
		}
		if got := fmt.Sprint(r.delta.Config(workers)); got != want {
			t.Errorf("dry run %t: got %s, want %s", dryRun, got, want)
		}
	}
}
