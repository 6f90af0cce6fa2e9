package offline

import (
	"testing"

	"github.com/quorate/quorate/core/metadata"
)

func TestRecoveredBrokersAreFenced(t *testing.T) {
	d := metadata.NewDelta(metadata.Empty())
	for id := range int32(2) {
		if err := d.Replay(metadata.RegisterBrokerRecord{ID: id + 1, Epoch: int64(id + 1), Incarnation: metadata.UUID{1}}); err != nil {
			t.Fatal(err)
		}
	}
	img, err := withBrokersFenced(d.Snapshot())
	if err != nil {
		t.Fatal(err)
	}
	for id := range int32(2) {
		if b, ok := img.Broker(id + 1); !ok || !b.Fenced {
			t.Errorf("broker %d is %+v, want it fenced", id+1, b)
		}
	}
}
