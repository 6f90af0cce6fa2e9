package offline

import (
	"errors"
	"io/fs"
	"log/slog"
	"testing"

	"github.com/quorate/quorate/core/cluster/chain"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/node/datadir"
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

func TestLatestLogThatHasTakenOver(t *testing.T) {
	before, after := chain.Generation{Number: 1}, chain.Generation{Number: 2}
	preparing, retiring := chain.State{Current: before, Next: &after}, chain.State{Current: after, Previous: &before}
	damaged := errors.New("damaged")
	for _, tt := range []struct {
		state  chain.State
		newLog error
		want   int32 // the generation; 0 for an error
	}{
		{preparing, nil, 2},
		{preparing, chain.ErrNotBegun, 1},
		{preparing, damaged, 1},
		{preparing, fs.ErrPermission, 0},
		{retiring, nil, 2},
		{retiring, chain.ErrNotBegun, 1},
		{retiring, damaged, 0},
	} {
		got, _ := latest(datadir.Generations{State: tt.state}, slog.New(slog.DiscardHandler), func(g chain.Generation) (survivor, error) {
			if g.Number == after.Number && tt.newLog != nil {
				return survivor{}, tt.newLog
			}
			return survivor{node: int32(g.Number)}, nil
		})
		if got.node != tt.want {
			t.Errorf("current generation %d, new log %v: read generation %d, want %d", tt.state.Current.Number, tt.newLog, got.node, tt.want)
		}
	}
}
