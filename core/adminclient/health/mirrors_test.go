package health

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

func TestMirrorsFollowing(t *testing.T) {
	in := func(id int32, state mirrors.State, reason string, seconds float64) mirrors.Partition {
		return mirrors.Partition{Partition: id, State: state, Reason: reason, WaitingSeconds: seconds, SourceEnd: 1}
	}
	got := mirrorsFollowing(Facts{Mirrors: []mirrors.Status{{Source: "old", Problems: []string{"no groups"}, Topics: []mirrors.Topic{{Name: "a", Partitions: []mirrors.Partition{
		in(0, mirrors.Following, "", 0), in(1, mirrors.Paused, "", 0), in(2, mirrors.Waiting, "away", 59),
		in(3, mirrors.Waiting, "away", 60), in(4, mirrors.Waiting, "away", 61), in(5, mirrors.Stopped, "diverged", 0),
	}}}}}})
	want := []string{"mirror old: a-5: stopped: diverged", "mirror old: a-3 and 1 more: waiting: away", "mirror old: no groups"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
