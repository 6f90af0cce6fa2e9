package main

import (
	"os"
	"testing"
	"time"
)

func TestMain(m *testing.M) {
	serveIfPlugin(os.Args[1:])
	os.Exit(m.Run())
}

func TestProposalProfileCoversThePluginsAndTheirHost(t *testing.T) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			scratch, err := os.MkdirTemp("", "b") //nolint:usetesting // a longer name would move the plugins' sockets elsewhere
			if err != nil {
				t.Fatal(err)
			}
			defer os.RemoveAll(scratch)
			p, err := profileProposals(t.Context(), backend, scratch, time.Second)
			if err != nil {
				t.Fatal(err)
			}
			// Merging adds up the durations. The number of samples would depend on the machine's speed.
			if got := time.Duration(p.DurationNanos); got < 3500*time.Millisecond {
				t.Errorf("the profiles cover %v; want a second for each of four processes", got)
			}
			if left, err := os.ReadDir(scratch); err != nil || len(left) > 0 {
				t.Errorf("left behind: %v, %v", left, err)
			}
		})
	}
}
