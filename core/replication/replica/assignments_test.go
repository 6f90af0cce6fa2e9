package replica

import (
	"fmt"
	"slices"
	"testing"

	"github.com/quorate/quorate/core/cluster/metadata"
)

func TestAssignmentsFollowTheChange(t *testing.T) {
	a, b := metadata.UUID{1}, metadata.UUID{2}
	on := func(topic metadata.UUID, partition, broker int32) metadata.Record {
		return metadata.PartitionRecord{TopicID: topic, Partition: partition, Replicas: []int32{broker}, ISR: []int32{broker}, Leader: broker}
	}
	move := func(partition, to int32) metadata.Record {
		return metadata.PartitionChangeRecord{TopicID: a, Partition: partition, Replicas: []int32{to}, ISR: []int32{to}, Leader: &to}
	}
	set := func(kind metadata.ResourceType, resource, name string) metadata.Record {
		return metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: kind, Name: resource}, Name: name, Value: new("2")}
	}
	steps := []struct {
		name    string
		records []metadata.Record
		want    string // topic.partition, with min.insync.replicas if changed and "-" if removed
	}{
		{"the first image", []metadata.Record{
			metadata.TopicRecord{Name: "a", ID: a},
			on(a, 0, 1), on(a, 1, 1), on(a, 2, 2),
			metadata.TopicRecord{Name: "b", ID: b},
			on(b, 0, 1), set(metadata.TopicResource, "b", "retention.ms"),
		}, "[1.0=1 1.1=1 2.0=1]"},
		{"nothing", nil, "[]"},
		{"one leader", []metadata.Record{metadata.PartitionChangeRecord{TopicID: a, Partition: 1, Leader: new(metadata.NoLeader)}}, "[1.1=1]"},
		{"moves", []metadata.Record{move(0, 2), move(2, 1)}, "[1.0- 1.2=1]"},
		{"a topic's setting", []metadata.Record{set(metadata.TopicResource, "a", "retention.ms")}, "[1.1=1 1.2=1]"},
		{"an unrelated broker setting", []metadata.Record{set(metadata.BrokerResource, "", "log.cleaner.threads")}, "[]"},
		{"another broker's setting", []metadata.Record{set(metadata.BrokerResource, "2", "min.insync.replicas")}, "[]"},
		{"an inherited setting", []metadata.Record{set(metadata.BrokerResource, "1", "min.insync.replicas")}, "[1.1=2 1.2=2 2.0=2]"},
		{"the producers' expiry", []metadata.Record{set(metadata.BrokerResource, "", "producer.id.expiration.ms")}, "[1.1=2 1.2=2 2.0=2]"},
		{"a recreated topic", []metadata.Record{
			metadata.RemoveTopicRecord{ID: b}, metadata.TopicRecord{Name: "b", ID: metadata.UUID{3}}, on(metadata.UUID{3}, 0, 1),
		}, "[2.0- 3.0=2]"},
	}
	as, delta := newAssignments(new(testConfig(1, ""))), metadata.NewDelta(metadata.Empty())
	for _, step := range steps {
		if err := delta.ReplayAll(append(step.records, metadata.ConfigRecord{
			Resource: metadata.ConfigResource{Type: metadata.BrokerResource}, Name: "min.insync.replicas", Value: new("1"),
		})); err != nil {
			t.Fatal(err)
		}
		r := as.advance(delta.Snapshot())
		var got []string
		for key, a := range r.changed {
			got = append(got, fmt.Sprintf("%d.%d=%d", key.topic[0], key.partition, a.settings.minISR))
		}
		for _, key := range r.removed {
			got = append(got, fmt.Sprintf("%d.%d-", key.topic[0], key.partition))
		}
		slices.Sort(got)
		if fmt.Sprint(got) != step.want {
			t.Errorf("%s: got %v, want %s", step.name, got, step.want)
		}
	}
	if len(as.overridden) != 1 {
		t.Errorf("the settings of %d topics are kept, want 1", len(as.overridden))
	}
}
