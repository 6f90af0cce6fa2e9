package loglet

import (
	"context"
	"log/slog"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// shelf is a Node with one stored group, and notes what becomes of it.
type shelf struct {
	Node
	group       StoredGroup
	disposition string
}

func (s *shelf) Stored() ([]string, error) {
	if s.disposition != "kept" {
		return nil, nil
	}
	return []string{"raft"}, nil
}

func (s *shelf) Groups(string) ([]StoredGroup, error) { return []StoredGroup{s.group}, nil }
func (s *shelf) OnStore(context.Context, string) bool { return false }
func (s *shelf) Salvager(string) Salvager {
	return func(consensus.GroupID, Sink) error { return nil }
}

func (s *shelf) Discard(string) error   { s.disposition = "discarded"; return nil }
func (s *shelf) CopyAside(string) error { s.disposition = "copied"; return nil }
func (s *shelf) SetAside(string) error  { s.disposition = "set aside"; return nil }

func TestGroupIsDestroyedOnlyOnARecordedDecision(t *testing.T) {
	id := metadata.UUID{1}
	removed, topic := metadata.LogletIDRecord{Next: 3}, metadata.TopicRecord{Name: "orders", ID: id}
	at := func(epoch, unclean int32) metadata.Record {
		return metadata.PartitionRecord{TopicID: id, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1, LeaderEpoch: epoch, UncleanEpoch: unclean}
	}
	exists := metadata.LogletRecord{ID: 2, Backend: "raft", Leader: metadata.NoLeader, Members: []consensus.Member{{BrokerID: 2}}}
	for name, tt := range map[string]struct {
		records []metadata.Record
		want    string
	}{
		"sealed":                     {[]metadata.Record{removed, topic, at(8, 3)}, "discarded"},
		"deleted":                    {[]metadata.Record{removed, topic, at(7, 0), metadata.RemoveTopicRecord{ID: id}}, "discarded"},
		"unclean before the join":    {[]metadata.Record{removed, topic, at(8, 7)}, "discarded"},
		"still in the same epoch":    {[]metadata.Record{removed, topic, at(7, 0)}, "set aside"},
		"not removed yet":            {[]metadata.Record{exists, topic, at(8, 0)}, "kept"},
		"forsaken, but still in use": {[]metadata.Record{exists, topic, at(1008, 1008)}, "copied"},
		"in use since an election":   {[]metadata.Record{exists, topic, at(7, 7)}, "kept"},
		"after an unclean election":  {[]metadata.Record{removed, topic, at(1008, 1008)}, "set aside"},
		"the metadata has gone back": {[]metadata.Record{topic, at(8, 0)}, "set aside"},
		"and has used the id again":  {[]metadata.Record{removed}, "set aside"},
	} {
		d := metadata.NewDelta(metadata.Empty())
		if err := d.ReplayAll(tt.records); err != nil {
			t.Fatal(name, err)
		}
		node := &shelf{group: StoredGroup{ID: 2, Labels: []Label{{Slot: 1, Topic: id, Epoch: 7}}}, disposition: "kept"}
		set := NewSet(DefaultConfig(), node, nil, nil, nil, slog.New(slog.DiscardHandler))
		set.Update(d.Snapshot(), nil)
		if err := newSupervisor(set).match(t.Context(), set.state.Load()); err != nil || node.disposition != tt.want {
			t.Errorf("%s: %s with error %v, want %s", name, node.disposition, err, tt.want)
		}
	}
}
