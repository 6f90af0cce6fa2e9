package consensustest

import (
	"encoding/json"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest/conformance"
)

// Config specifies what Run tests.
type Config struct {
	// New returns a backend that has not been started. Required.
	New func() consensus.Backend
	// Name is the backend's name in the report. It defaults to the name in its description.
	Name string
	// Nodes is the largest cluster to form, 1 or 3. Zero means as many as the backend's
	// Limits.MaxMembers allows.
	Nodes int
	// Options are passed to Start.
	Options json.RawMessage
	// Timing is passed to Start; 20 ms and 200 ms if zero. No result depends on speed.
	Timing consensus.Timing
	// PeerTLS is the identity of every node, if not nil. Its certificate must be for 127.0.0.1.
	PeerTLS *consensus.PeerTLS
	// Kill stops a backend as abruptly as is possible in process, and releases its port. If it is nil, Stop is called
	// with a cancelled context.
	Kill func(consensus.Backend)
	// Only, if not empty, runs only the cases that match it; see conformance.Options.Only.
	Only string
	// Level is the conformance level, 1 to 4; see package conformance. It defaults to 2.
	Level int
	// Full asks for the long form of every case. The short form is for unit tests.
	Full bool
	// Seed determines all random choices.
	Seed uint64
	// Topics adds the cases of the verdict "can carry topics", which the backend must then pass. They need level 2.
	Topics bool
}

// Run tests the backend that cfg.New returns, in this process, over real sockets on 127.0.0.1 and real directories.
// Every case is a subtest. One that could not be set up is skipped, and the report in the test's log then says NOT JUDGED.
func Run(t *testing.T, cfg Config) {
	front := conformance.InProcess{New: cfg.New, KillBackend: cfg.Kill}
	d := cfg.New().Describe()
	o := conformance.Options{
		Level: cfg.Level, Quick: !cfg.Full, Seed: cfg.Seed, Only: cfg.Only, Nodes: cfg.Nodes, Backend: cfg.Options,
		Timing: cfg.Timing, PeerTLS: cfg.PeerTLS, Dir: t.TempDir(),
	}
	if o.Level == 0 {
		o.Level = 2
	}
	if cfg.Topics {
		o.Topics = conformance.TopicsRequired
		if err := d.CheckTopics(); err != nil {
			t.Error(err)
		}
		if o.Level < 2 {
			t.Errorf("Config.Topics needs Level 2 or higher, but it is %d", o.Level)
		}
	}
	report := conformance.NewReport(front, o, d)
	if cfg.Name != "" {
		report.Backend = cfg.Name
	}
	for _, c := range conformance.SelectedFor(o, d) {
		t.Run(c.String(), func(t *testing.T) {
			r := conformance.RunCase(t.Context(), front, o, c, d)
			report.Add(r)
			if r.Skipped != "" {
				t.Skip(r.Skipped)
			}
			for _, f := range r.Findings {
				t.Errorf("%s: %s", f.Rule, f.What)
			}
			for _, e := range r.Timeline {
				t.Log(e)
			}
		})
	}
	t.Logf("%s\n%s", report.Backend, report.Text())
}
