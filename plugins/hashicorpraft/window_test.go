package hashicorpraft

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func TestWindowFollowsTheDistance(t *testing.T) {
	var r roundTrip
	for _, step := range []struct {
		name             string
		trip             time.Duration
		heartbeats, want int
	}{
		{"unknown", 0, 0, minInFlight},
		{"nearby", 200 * time.Microsecond, 1, minInFlight},
		{"a queue", time.Second, tripMemory, minInFlight},
		{"very far", time.Second, tripMemory, maxInFlight},
		{"far", 40 * time.Millisecond, 1, 42},
	} {
		for range step.heartbeats {
			r.add(step.trip)
		}
		if got := r.inFlight(); got != step.want {
			t.Errorf("%s: got %d, want %d", step.name, got, step.want)
		}
	}
}

func TestFullWindowHoldsTheSender(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, sent := newWindow(), new(atomic.Int32)
		go func() {
			for sent.Add(1) < 5 {
				w.sent(3)
			}
		}()
		for i, step := range []func(){func() {}, w.answered, w.close} {
			step()
			synctest.Wait()
			if int(sent.Load()) != 3+i {
				t.Errorf("step %d: %d requests, want %d", i, sent.Load(), 3+i)
			}
		}
	})
}

func TestConfigurationWaitsForTheRequestsBeforeIt(t *testing.T) {
	for kind, want := range map[raft.LogType]int{raft.LogCommand: maxInFlight, raft.LogConfiguration: minInFlight} {
		if got := limitAfter([]*raft.Log{{}, {Type: kind}, {}}, maxInFlight); got != want {
			t.Errorf("%v: got %d, want %d", kind, got, want)
		}
	}
}
