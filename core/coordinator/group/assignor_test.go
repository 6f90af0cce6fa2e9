package group

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/quorate/quorate/core/cluster/metadata"
)

func parts(topic byte, indexes ...int32) partitions {
	var ps partitions
	for _, i := range indexes {
		ps = append(ps, partition{metadata.UUID{topic}, i})
	}
	return ps
}

func sizes(topics map[byte]int32) *topicSizes {
	s := topicSizes{}
	for t, n := range topics {
		s[metadata.UUID{t}] = n
	}
	return &s
}

func TestAssignors(t *testing.T) {
	one, both, none := sizes(map[byte]int32{1: 4}), sizes(map[byte]int32{1: 4, 2: 4}), sizes(nil)
	tests := []struct {
		name    string
		assign  assignor
		members []assignee
		want    map[string]partitions
	}{
		{"range: same ranges of each topic", assignRanges, []assignee{{id: "b", topics: both}, {id: "a", topics: both}, {id: "c", topics: both}}, map[string]partitions{
			"a": parts(1, 0, 1).with(parts(2, 0, 1)), "b": parts(1, 2).with(parts(2, 2)), "c": parts(1, 3).with(parts(2, 3)),
		}},
		{"range: instance ids take precedence over member ids", assignRanges, []assignee{{id: "a", instance: "2", topics: one}, {id: "b", instance: "1", topics: one}}, map[string]partitions{
			"a": parts(1, 2, 3), "b": parts(1, 0, 1),
		}},
		{"range: only subscribers", assignRanges, []assignee{{id: "a", topics: one}, {id: "b", topics: both}, {id: "c", topics: none}}, map[string]partitions{
			"a": parts(1, 0, 1), "b": parts(1, 2, 3).with(parts(2, 0, 1, 2, 3)), "c": nil,
		}},
		{"uniform: a new member takes what it needs and no more", assignUniformly, []assignee{{id: "a", topics: one, current: parts(1, 0, 1, 2, 3)}, {id: "b", topics: one}}, map[string]partitions{
			"a": parts(1, 0, 1), "b": parts(1, 2, 3),
		}},
		{"uniform: a free partition goes to the least loaded member", assignUniformly, []assignee{{id: "a", topics: one, current: parts(1, 3, 2)}, {id: "b", topics: one, current: parts(1, 1)}}, map[string]partitions{
			"a": parts(1, 2, 3), "b": parts(1, 0, 1),
		}},
		{"uniform: more members than partitions", assignUniformly, []assignee{{id: "a", topics: sizes(map[byte]int32{1: 1})}, {id: "b", topics: sizes(map[byte]int32{1: 1})}}, map[string]partitions{
			"a": parts(1, 0), "b": nil,
		}},
		{"uniform: subscriptions that differ", assignUniformly, []assignee{{id: "a", topics: one}, {id: "b", topics: both}}, map[string]partitions{
			"a": parts(1, 0, 1, 2, 3), "b": parts(2, 0, 1, 2, 3),
		}},
		{"uniform: topics and partitions that are gone", assignUniformly, []assignee{{id: "a", topics: one, current: parts(1, 9).with(parts(7, 0))}}, map[string]partitions{
			"a": parts(1, 0, 1, 2, 3),
		}},
		{"uniform: nothing to assign", assignUniformly, []assignee{{id: "a", topics: none}}, map[string]partitions{"a": nil}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got := tt.assign(tt.members)
			if !maps.EqualFunc(got, tt.want, slices.Equal) {
				t.Errorf("got %v, want %v", got, tt.want)
			}
		})
	}
}

// Every subscribed partition goes to exactly one subscriber. With equal subscriptions, the uniform
// assignor balances the members to within one partition, with the fewest moves.
func TestAssignorsOnRandomGroups(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		subs := []*topicSizes{
			sizes(map[byte]int32{1: rapid.Int32Range(0, 20).Draw(t, "one")}),
			sizes(map[byte]int32{2: rapid.Int32Range(0, 20).Draw(t, "two")}),
			sizes(nil),
		}
		maps.Copy(*subs[2], *subs[0])
		maps.Copy(*subs[2], *subs[1])
		equal := rapid.Bool().Draw(t, "equal")
		owned := partitions{}
		var members []assignee
		for i := range rapid.IntRange(1, 12).Draw(t, "members") {
			m := assignee{id: fmt.Sprint(i), topics: subs[2]}
			if !equal {
				m.topics = subs[rapid.IntRange(0, 2).Draw(t, "subscription")]
			}
			for _, p := range parts(byte(rapid.IntRange(1, 3).Draw(t, "topic")), rapid.SliceOf(rapid.Int32Range(0, 25)).Draw(t, "current")...) {
				if !newPartitions(slices.Clone(owned)).has(p) {
					m.current, owned = m.current.with(partitions{p}), append(owned, p)
				}
			}
			members = append(members, m)
		}
		for name, assign := range assignors {
			got, seen := assign(members), map[partition]string{}
			kept, want := 0, topicSizes{}
			for _, m := range members {
				maps.Copy(want, *m.topics)
				kept += len(got[m.id].and(m.current))
				for _, p := range got[m.id] {
					if other, twice := seen[p]; twice || !m.topics.has(p) {
						t.Fatalf("%s gives %v to %s (previous owner: %q)", name, p, m.id, other)
					}
					seen[p] = m.id
				}
			}
			total := 0
			for _, n := range want {
				total += int(n)
			}
			if len(seen) != total {
				t.Fatalf("%s assigns %d of %d partitions", name, len(seen), total)
			}
			if !equal || name != "uniform" {
				continue
			}
			least, most, keepable := total, 0, 0
			each, extra := total/len(members), total%len(members)
			for _, m := range members {
				least, most = min(least, len(got[m.id])), max(most, len(got[m.id]))
				valid := len(m.current.where(m.topics.has))
				if valid > each && extra > 0 {
					extra--
					keepable++
				}
				keepable += min(valid, each)
			}
			if most-least > 1 || kept != keepable {
				t.Fatalf("members got %d to %d partitions and kept %d; want a spread of at most 1 and %d kept", least, most, kept, keepable)
			}
		}
	})
}

// Partitions have to move along a chain of overlapping subscriptions, which takes several passes.
func TestUniformAssignorLevelsAcrossSubscriptions(t *testing.T) {
	got := assignUniformly([]assignee{
		{id: "a", topics: sizes(map[byte]int32{1: 4}), current: parts(1, 0, 1, 2, 3)},
		{id: "b", topics: sizes(map[byte]int32{1: 4, 2: 4}), current: parts(2, 0, 1, 2, 3)},
		{id: "c", topics: sizes(map[byte]int32{2: 4})},
	})
	if len(got["a"]) != 3 || len(got["b"]) != 3 || len(got["c"]) != 2 {
		t.Errorf("got %v, want 3, 3 and 2 partitions", got)
	}
}
