package group

import (
	"testing"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

func TestDifferentSubscriptionsHaveDifferentKeys(t *testing.T) {
	seen := map[string]subscription{}
	for _, s := range []subscription{
		{},
		{topics: []string{""}},
		{topics: []string{"a", "b"}},
		{topics: []string{"a,b"}},
		{topics: []string{"ab"}},
		{topics: []string{"a b"}, regex: "c"},
		{topics: []string{"a"}, regex: "b c"},
		{topics: []string{"a"}, regex: "b"},
		{regex: "a", principal: "User:b", clientHost: "h"},
		{regex: `a "User:b" h`},
		{topics: []string{"a", "User:b", "h"}},
	} {
		if other, ok := seen[s.key()]; ok {
			t.Errorf("%+v has the key of %+v", s, other)
		}
		seen[s.key()] = s
	}
}

func TestUnsplitListOfTopicsAffectsNoOtherMember(t *testing.T) {
	for _, ids := range [][2]string{{"a", "b"}, {"b", "a"}} {
		scenario(t, nil, func(t *testing.T, b *broker) {
			mistaken, right := b.agent("clicks,orders"), b.agent("clicks", "orders")
			mistaken.id, right.id = ids[0], ids[1]
			want(t, "join", right.join(), protocol.None)
			all := right.owned
			want(t, "join", mistaken.join(), protocol.None)
			settleAgents(t, mistaken, right)
			mistaken.wantOwned(nil)
			right.wantOwned(all)
			if len(all) == 0 {
				t.Error("the first member got no partitions")
			}
		})
	}
}

func TestOnlySubscribedTopicsAreResolvedAgain(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		a := b.agent("orders", "later")
		a.regex = new("logs-.*")
		want(t, "join", a.join(), protocol.None)
		for _, step := range []struct {
			records []metadata.Record
			current bool
		}{
			{topicRecords(10, "unrelated", 1), true},
			{topicRecords(11, "later", 1), false},
			{topicRecords(12, "logs-1", 1), false},
			{[]metadata.Record{metadata.RemoveTopicRecord{ID: metadata.UUID{10}}}, true},
			{[]metadata.Record{metadata.RemoveTopicRecord{ID: metadata.UUID{12}}}, false},
		} {
			b.images.apply(t, step.records...)
			if got := peek(t, b, func(m *machine) bool { return m.consumer("g").hasSeen(b.images.Current()) }); got != step.current {
				t.Errorf("after %+v the group is up to date: %v, want %v", step.records[0], got, step.current)
			}
			settleAgents(t, a)
		}
	})
}
