package restoreplan

import (
	"testing"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/test/must"
)

func TestRestoreUndoesNoMove(t *testing.T) {
	with := func(more ...metadata.Record) *metadata.Image {
		return imageOf(t, append(append(orders(0, []int32{1}, 1), metadata.FeatureLevelRecord{Level: metadata.LowestServedLevel}), more...)...)
	}
	mirror := metadata.MirrorRecord{Source: "old"}
	file := with(mirror, metadata.MirrorTopicRecord{TopicID: ordersID, Source: "old"})
	for name, tt := range map[string]struct {
		present          *metadata.Image
		mirrored, paused bool
	}{
		"no change":            {file, true, false},
		"no readable metadata": {nil, true, false},
		"a promotion":          {with(mirror), false, false},
		"a deleted mirror":     {with(), false, true},
	} {
		plan, err := NewPlan(Input{File: file, Surveys: surveysOf(t, []int32{1, 2, 3}, tt.present)})
		must.NoError(t, err)
		_, mirrored := plan.Image.MirrorTopic(ordersID)
		if m, ok := plan.Image.Mirror("old"); !ok || m.Paused != tt.paused || mirrored != tt.mirrored {
			t.Errorf("%s: got %+v; the topic is mirrored: %t", name, m, mirrored)
		}
	}
}
