package metadata_test

import (
	"bytes"
	"context"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// attempt returns the state of generation 1's attempt at a step.
func attempt(step metadata.SwitchStep) metadata.Switch {
	s := metadata.Switch{
		Highest: 1, Step: step, From: "a", To: "b", Wishes: 7, Failures: 2, GivenUp: "why",
		Members: []consensus.Member{{ReplicaID: 4, BrokerID: 1, Address: "h:1", Role: consensus.LearnerMember}},
	}
	if step == metadata.Begun {
		s.Generation = 1
	}
	return s
}

func TestSwitchSteps(t *testing.T) {
	states := map[string]metadata.Switch{
		"prepared": attempt(metadata.Prepared), "frozen": attempt(metadata.Frozen), "handed over": attempt(metadata.HandedOver),
		"begun": attempt(metadata.Begun), "given up": attempt(metadata.NoSwitch), "retired": {Generation: 1, Highest: 1},
		"retried": {Highest: 2, Step: metadata.Prepared}, "back": {Generation: 1, Highest: 2, Step: metadata.Prepared},
	}
	allowed := map[string][]string{
		"prepared": {"frozen", "given up"}, "frozen": {"handed over", "given up"}, "handed over": {"begun"},
		"begun": {"retired"}, "given up": {"retried"}, "retired": {"back"},
	}
	for from, previous := range states {
		for to, next := range states {
			d := metadata.NewDelta(metadata.Empty())
			err := d.ReplayAll([]metadata.Record{metadata.SwitchRecord{Switch: previous}, metadata.SwitchRecord{Switch: next}})
			if want := slices.Contains(allowed[from], to); (err == nil) != want {
				t.Errorf("%s after %s: got %v, want allowed = %v", to, from, err, want)
			}
		}
	}
}

func TestSwitchInImages(t *testing.T) {
	for step := metadata.NoSwitch; step <= metadata.Begun; step++ {
		d := metadata.NewDelta(metadata.Empty())
		if err := d.ReplayAll([]metadata.Record{topic(1), metadata.SwitchRecord{Switch: attempt(step)}}); err != nil {
			t.Fatal(err)
		}
		img := d.Snapshot()
		var snapshot bytes.Buffer
		if err := img.WriteSnapshot(&snapshot); err != nil {
			t.Fatal(err)
		}
		if read, err := metadata.ReadSnapshot(&snapshot); err != nil || !reflect.DeepEqual(read.Switch, attempt(step)) {
			t.Errorf("step %d: the snapshot gives %+v, %v", step, read, err)
		}
		fresh, err := img.AheadOfLogs(time.Now())
		if err != nil || !reflect.DeepEqual(fresh.Switch, metadata.Switch{}) {
			t.Errorf("step %d: a new log starts with %+v, %v", step, fresh, err)
		}
		frozen := step == metadata.Frozen || step == metadata.HandedOver
		if err := d.Replay(topic(2)); (err != nil) != frozen {
			t.Errorf("step %d: a new topic gives %v", step, err)
		}
	}
}

// subscriptions records where subscriptions start, and lets only the first one read.
type subscriptions struct {
	consensus.Client
	from chan uint64
}

func (s subscriptions) Subscribe(ctx context.Context, g consensus.GroupID, from uint64, handle func(consensus.Batch) error) error {
	s.from <- from
	if len(s.from) > 1 {
		<-ctx.Done()
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return s.Client.Subscribe(ctx, g, from, handle)
}

func TestLoaderStopsAtTheHandOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := consensustest.NewFake()
		fake.Elect(1)
		for step := metadata.Prepared; step <= metadata.HandedOver; step++ {
			fake.Propose(t.Context(), proposal(t, 1, uint64(step), metadata.SwitchRecord{Switch: attempt(step)}))
		}
		fake.Elect(2) // in the same batch
		client := subscriptions{fake, make(chan uint64, 2)}
		l := follow(t, client)
		synctest.Wait()
		if img := l.Current(); img.Index != 4 || img.Term != 1 {
			t.Fatalf("the image is at index %d of term %d, want the hand-over at 4 of 1", img.Index, img.Term)
		}
		if first, second := <-client.from, <-client.from; first != 1 || second != 5 {
			t.Errorf("subscribed from %d and %d, want 1 and 5", first, second)
		}
	})
}
