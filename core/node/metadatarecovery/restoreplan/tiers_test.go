package restoreplan

import (
	"maps"
	"testing"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/test/must"
)

func TestTiersAreNotRolledBack(t *testing.T) {
	tieredTo := func(end int64, more ...metadata.Record) *metadata.Image {
		records := append(orders(0, []int32{1}, 1), metadata.FeatureLevelRecord{Level: metadata.LowestServedLevel}, metadata.TierEraRecord{Era: 7},
			metadata.TierRecord{Topic: ordersID, Era: 7, End: end, Chunk: metadata.TierChunk{Name: "c"}})
		return imageOf(t, append(records, more...)...)
	}
	for name, tt := range map[string]struct {
		present *metadata.Image
		end     int64
	}{
		"later uploads":        {tieredTo(20), 20},
		"no readable metadata": {nil, 10},
		"a deleted topic":      {tieredTo(20, metadata.RemoveTopicRecord{ID: ordersID}), 0},
	} {
		plan, err := NewPlan(Input{File: tieredTo(10), Surveys: surveysOf(t, []int32{1, 2, 3}, tt.present)})
		must.NoError(t, err)
		img := plan.Image
		if got := img.Tier(ordersID, 0); got.End != tt.end || got.Era != 7 || img.TierEra() != 0 || img.TierPurges() != nil {
			t.Errorf("%s: got %+v in era %d, and the purges %v", name, got, img.TierEra(), img.TierPurges())
		}
	}
}

func TestTieredTopicKeepsItsRetention(t *testing.T) {
	resource := metadata.ConfigResource{Type: metadata.TopicResource, Name: "orders"}
	with := func(config map[string]string) *metadata.Image {
		records := orders(0, []int32{1}, 1)
		for name, value := range config {
			records = append(records, metadata.ConfigRecord{Resource: resource, Name: name, Value: &value})
		}
		return imageOf(t, records...)
	}
	for _, was := range []string{"false", "true"} {
		file := with(map[string]string{"remote.storage.enable": was, "remote.log.delete.on.disable": "true", "retention.bytes": "5", "segment.ms": "1"})
		present := with(map[string]string{"remote.storage.enable": "true", "retention.ms": "-1", "segment.ms": "2"})
		plan, err := NewPlan(Input{File: file, Surveys: surveysOf(t, []int32{1, 2, 3}, present)})
		must.NoError(t, err)
		if got, want := plan.Image.Config(resource), map[string]string{"remote.storage.enable": "true", "retention.ms": "-1", "segment.ms": "1"}; !maps.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

func TestTieredTopicKeepsInheritedRetention(t *testing.T) {
	with := func(name, value string) *metadata.Image {
		return imageOf(t, append(orders(0, []int32{1}, 1),
			metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.TopicResource, Name: "orders"}, Name: "remote.storage.enable", Value: new("true")},
			metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.BrokerResource}, Name: name, Value: &value})...)
	}
	plan, err := NewPlan(Input{File: with("log.retention.bytes", "1000"), Surveys: surveysOf(t, []int32{1, 2, 3}, with("log.retention.ms", "-1"))})
	must.NoError(t, err)
	for _, name := range []string{"retention.ms", "retention.bytes"} {
		if got, _, _ := plan.Image.TopicConfig("orders", plan.Image.BrokerConfig(1, nil)).Value(name); got != "-1" {
			t.Errorf("%s is %s, want -1", name, got)
		}
	}
}
