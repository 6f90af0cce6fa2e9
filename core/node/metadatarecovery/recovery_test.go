package metadatarecovery

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/replication/partitiondirs"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/test/must"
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

// Observer 4 has 60 records, and has missed their deletion. The recovery runs on another node.
func TestRecoveryPrefersObserversThatHaveSeenADeletion(t *testing.T) {
	id := metadata.UUID{1}
	holding := func(start, end int64, epoch int32) []partitiondirs.Copy {
		extent := log.Extent{Start: start, End: end, LastEpoch: epoch, MaxEpoch: epoch}
		return []partitiondirs.Copy{{Dir: "orders-0", Topic: "orders", TopicID: id, Own: true, Extent: extent}}
	}
	for name, tt := range map[string]struct {
		isr, elr []int32
		fifth    []partitiondirs.Copy // nil if node 5 is a voter that has deleted 50 records, and is discarded
		want     string
	}{
		"nothing was deleted":          {[]int32{5}, nil, holding(0, 60, 0), "[4 5] []"},
		"it had left the ISR":          {[]int32{5}, nil, holding(50, 60, 0), "[5] []"},
		"the metadata is outdated":     {[]int32{4, 5}, nil, holding(50, 60, 0), "[5] []"},
		"it is eligible":               {[]int32{5}, []int32{4}, holding(50, 60, 0), "[5] []"},
		"all records were deleted":     {[]int32{5}, nil, holding(60, 60, -1), "[5] []"},
		"only it has the last records": {[]int32{4, 5}, nil, holding(50, 55, 0), "refused"},
		"only a discarded voter knows": {[]int32{4, 5}, nil, nil, "refused"},
		"and was the last in sync":     {[]int32{5}, nil, nil, "refused"},
		"the other was starting over":  {[]int32{4}, nil, holding(60, 60, -1), "[4] []"},
		"an unnamed observer stays":    {[]int32{4, 5, 6}, nil, holding(50, 60, 0), "[5 6] []"},
	} {
		t.Run(name, func(t *testing.T) {
			d := metadata.NewDelta(metadata.Empty())
			must.NoError(t, d.ReplayAll([]metadata.Record{
				metadata.TopicRecord{Name: "orders", ID: id},
				metadata.PartitionRecord{TopicID: id, Replicas: []int32{4, 5, 6}, ISR: tt.isr, ELR: tt.elr, Leader: tt.isr[0], LeaderEpoch: 1},
			}))
			before, copies := d.Snapshot(), map[int32][]partitiondirs.Copy{4: holding(0, 60, 0), 5: tt.fifth}
			var discarded []int32
			if tt.fifth == nil {
				copies[5], discarded = holding(50, 60, 0), []int32{5}
			}
			missed := new(Recovery).missedDeletions(configs.Config{}, before, nil, copies)
			for _, node := range discarded {
				delete(copies, node)
			}
			img, err := recovered(before, copies, missed, discarded)
			got := "refused"
			if err == nil {
				got = fmt.Sprint(img.Partition(id, 0).ISR, img.Partition(id, 0).ELR)
			} else if !strings.Contains(err.Error(), "orders-0 on node 4") {
				t.Errorf("the refusal does not name the copy: %v", err)
			}
			if got != tt.want {
				t.Errorf("ISR and ELR are %s, want %s", got, tt.want)
			}
		})
	}
}

// Groups go back to the first new record only after an unclean election. Node 1 survives, and nodes 2 and 3 are discarded.
func TestRecoveryRecordsWhereRecordsMayBeLost(t *testing.T) {
	id := metadata.UUID{1}
	copies := map[int32][]partitiondirs.Copy{1: {{Dir: "orders-0", Topic: "orders", TopicID: id, Own: true, End: 60}}}
	for name, tt := range map[string]struct {
		replicas, isr []int32
		want          bool
	}{
		"the survivor continues alone":        {[]int32{1, 2, 3}, []int32{1, 2, 3}, true},
		"it has the only replica":             {[]int32{1}, []int32{1}, false},
		"the partition waits for an operator": {[]int32{1, 2, 3}, []int32{2, 3}, false},
		"an unnamed observer may have more":   {[]int32{1, 2, 4}, []int32{1, 2, 4}, false},
	} {
		d := metadata.NewDelta(metadata.Empty())
		must.NoError(t, d.ReplayAll([]metadata.Record{
			metadata.TopicRecord{Name: "orders", ID: id},
			metadata.PartitionRecord{TopicID: id, Replicas: tt.replicas, ISR: tt.isr, Leader: tt.isr[0]},
		}))
		img, err := recovered(d.Snapshot(), copies, nil, []int32{2, 3})
		must.NoError(t, err)
		if got := img.Partition(id, 0).UncleanEpoch > 0; got != tt.want {
			t.Errorf("%s: unclean is %t, want %t", name, got, tt.want)
		}
	}
}

// A restore may have taken epochs from a later time than the clock shows. Elections must still not wait for the lost brokers.
func TestRecoverySoonAfterARestoreLeavesTheLostBrokersOut(t *testing.T) {
	restored, err := metadata.Empty().AheadOfLogs(time.Now().Add(10 * time.Minute))
	must.NoError(t, err)
	d := metadata.NewDelta(restored)
	must.NoError(t, d.Replay(metadata.RegisterBrokerRecord{ID: 2, Epoch: restored.NextBrokerEpoch, Incarnation: metadata.UUID{1}}))
	img, err := recovered(d.Snapshot(), nil, nil, []int32{2})
	must.NoError(t, err)
	if b, _ := img.Broker(2); !b.PredatesRestore(img.NextBrokerEpoch) {
		t.Errorf("broker 2 has epoch %d and the next is %d, as if it had registered since the recovery", b.Epoch, img.NextBrokerEpoch)
	}
}

func TestLatestLogThatHasTakenOver(t *testing.T) {
	before, after := backendswitch.Generation{Number: 1}, backendswitch.Generation{Number: 2}
	preparing, retiring := backendswitch.State{Current: before, Next: &after}, backendswitch.State{Current: after, Previous: &before}
	damaged := errors.New("damaged")
	for _, tt := range []struct {
		state  backendswitch.State
		newLog error
		want   int32 // the generation; 0 for an error
	}{
		{preparing, nil, 2},
		{preparing, backendswitch.ErrNotBegun, 1},
		{preparing, damaged, 1},
		{preparing, fs.ErrPermission, 0},
		{retiring, nil, 2},
		{retiring, backendswitch.ErrNotBegun, 1},
		{retiring, damaged, 0},
	} {
		got, _ := latest(datadir.Generations{State: tt.state}, slog.New(slog.DiscardHandler), func(g backendswitch.Generation) (survivor, error) {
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
