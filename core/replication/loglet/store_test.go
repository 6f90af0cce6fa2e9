package loglet

import (
	"context"
	"log/slog"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/test/must"
)

// storeBackend notes how its group ends.
type storeBackend struct {
	Backend
	end string
}

func (*storeBackend) Describe() consensus.Description {
	return consensus.Description{Capabilities: []consensus.Capability{consensus.CapExternalStore}}
}

func (b *storeBackend) DestroyGroup(context.Context, consensus.GroupID) error {
	b.end = "released"
	return nil
}

func (b *storeBackend) RetireGroup(context.Context, consensus.GroupID) error {
	b.end = "retired"
	return nil
}

type storeShelf struct{ *shelf }

func (storeShelf) OnStore(context.Context, string) bool { return true }

// One member deletes the log of all only if it knows that the log holds the last copy of no record. The set has
// nowhere to set records aside, so the member does not read the log.
func TestWhenALogLeavesItsStore(t *testing.T) {
	id := metadata.UUID{1}
	removed, topic := metadata.LogletIDRecord{Next: 3}, metadata.TopicRecord{Name: "orders", ID: id}
	at := func(epoch, unclean int32) metadata.Record {
		return metadata.PartitionRecord{TopicID: id, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1, LeaderEpoch: epoch, UncleanEpoch: unclean}
	}
	sealed, unclean := []metadata.Record{removed, topic, at(8, 0)}, []metadata.Record{removed, topic, at(1008, 1008)}
	labels := []Label{{Slot: 1, Topic: id, Epoch: 7}}
	for name, tt := range map[string]struct {
		records       []metadata.Record
		labels        []Label
		slots         uint32
		down, drained bool
		want          string
	}{
		"sealed":                            {records: sealed, labels: labels, slots: 1, want: "retired"},
		"never used":                        {records: sealed, want: "retired"},
		"sealed while this member was down": {records: sealed, labels: labels, down: true, want: "released"},
		"a later partition has no label":    {records: sealed, labels: labels, slots: 2, want: "released"},
		"an earlier one has none":           {records: sealed, labels: []Label{{Slot: 2, Topic: id, Epoch: 7}}, slots: 2, want: "released"},
		"the labels are unreadable":         {records: unclean, slots: 1, want: "released"},
		"after an unclean election":         {records: unclean, labels: labels, slots: 1},
		"which this member alone drained":   {records: unclean, labels: labels, slots: 1, drained: true, want: "released"},
		"not removed":                       {records: sealed[1:], labels: labels, slots: 1},
	} {
		d := metadata.NewDelta(metadata.Empty())
		must.NoError(t, d.ReplayAll(tt.records))
		img, backend := d.Snapshot(), &storeBackend{}
		node := storeShelf{&shelf{group: StoredGroup{ID: 2, Labels: tt.labels}, disposition: "kept"}}
		set := NewSet(DefaultConfig(), node, nil, nil, nil, slog.New(slog.DiscardHandler))
		c, p := &set.cleanup, set.process("raft")
		c.matched.Store(img)
		if !tt.down {
			l := &metadata.Loglet{ID: 2, Backend: "raft", Slots: tt.slots}
			m := newMember(&set.shared, l, p)
			m.inbox.post(img, l, nil)
			m.backend = backend
			m.noteEnd()
		}
		if tt.drained {
			c.ledger.noteDrained(logID{"raft", 2}, 1)
		}
		runs := c.owesStore(t.Context(), "raft")
		must.NoError(t, c.tidy(t.Context(), p, backend))
		if backend.end != tt.want || runs != (tt.want != "") {
			t.Errorf("%s: the log is %q, want %q; the backend runs for it: %t", name, backend.end, tt.want, runs)
		}
	}
}
