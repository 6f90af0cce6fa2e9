package hashicorpraft

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/consensus"
)

// A leader without a quorum steps down within its followers' timeout, and by default within half of it, which is also
// the delay after a leader dies. The library accepts every timing that the host may request.
func TestLeaderLease(t *testing.T) {
	const election = 200 * time.Millisecond
	for _, test := range []struct {
		name        string
		asked, want time.Duration
	}{
		{"default", 0, election / 2},
		{"shorter than the default", 50 * time.Millisecond, 50 * time.Millisecond},
		{"above the maximum", time.Second, election},
	} {
		cfg := consensus.StartConfig{ReplicaID: 1, Timing: consensus.Timing{Heartbeat: 20 * time.Millisecond, ElectionTimeout: election, LeaderLease: test.asked}}
		c := raftConfig(cfg, DefaultOptions())
		if c.LeaderLeaseTimeout != test.want {
			t.Errorf("%s: got lease %s, want %s", test.name, c.LeaderLeaseTimeout, test.want)
		}
		if err := raft.ValidateConfig(c); err != nil {
			t.Errorf("%s: ValidateConfig: %v", test.name, err)
		}
	}
}

// A key without a value in the config file arrives as null.
func TestUnsetOptionsKeepTheirDefaults(t *testing.T) {
	got, err := parseOptions([]byte(`{"max_append_entries": null}`))
	if want := (Options{LogSegmentBytes: 64 << 20, MaxAppendEntries: 512}); err != nil || got != want {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}
