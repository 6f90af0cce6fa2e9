package metadata

import (
	"fmt"
	"slices"
	"testing"
)

func TestChangedTopics(t *testing.T) {
	base := mustImage(t, Empty(), append(baseRecords(), TopicRecord{Name: "idle", ID: UUID{9}})...)
	retention := ConfigRecord{Resource: ConfigResource{TopicResource, "orders"}, Name: "retention.ms"}
	election := PartitionChangeRecord{TopicID: orders, Leader: new(int32(2))}
	tests := []struct {
		name    string
		records []Record
		want    []string
	}{
		{"nothing", []Record{ConfigRecord{Resource: ConfigResource{BrokerResource, ""}, Name: "a", Value: new("b")}}, nil},
		{"created", []Record{TopicRecord{Name: "new", ID: UUID{8}}}, []string{">new"}},
		{"deleted", []Record{RemoveTopicRecord{ID: orders}}, []string{"orders>"}},
		{"recreated", []Record{RemoveTopicRecord{ID: orders}, TopicRecord{Name: "orders", ID: UUID{8}}}, []string{">orders", "orders>"}},
		{"leader", []Record{election}, []string{"orders>orders"}},
		{"setting", []Record{retention}, []string{"orders>orders"}},
		{"leader and setting", []Record{election, retention}, []string{"orders>orders"}},
	}
	name := func(t *Topic) string {
		if t == nil {
			return ""
		}
		return t.Name
	}
	for _, tt := range tests {
		var got []string
		for before, after := range mustImage(t, base, tt.records...).ChangedTopics(base) {
			got = append(got, fmt.Sprint(name(before), ">", name(after)))
		}
		slices.Sort(got)
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestSameTopicDefaults(t *testing.T) {
	for setting, want := range map[string]bool{"log.cleaner.threads": true, "log.retention.ms": false, "min.insync.replicas": false} {
		for _, broker := range []string{"", "1"} {
			img := mustImage(t, Empty(), ConfigRecord{Resource: ConfigResource{BrokerResource, broker}, Name: setting, Value: new("3")})
			if got := SameTopicDefaults(Empty().BrokerConfig(1, nil), img.BrokerConfig(1, nil)); got != want {
				t.Errorf("%s of broker %q: got %v, want %v", setting, broker, got, want)
			}
		}
	}
}

func TestCollidingTopic(t *testing.T) {
	img := mustImage(t, Empty(), TopicRecord{Name: "a.b_c", ID: UUID{1}})
	for name, want := range map[string]bool{"a_b.c": true, "a.b.c": true, "a-b_c": false, "a.b": false} {
		if _, got := img.CollidingTopic(name); got != want {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
		if _, found := img.Topic(name); found {
			t.Errorf("%s is taken for a.b_c", name)
		}
	}
}
