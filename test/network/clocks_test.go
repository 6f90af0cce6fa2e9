//go:build integration && linux

package network

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/wallclock"
)

// The wall clocks of all brokers and plugins are stepped forward and back. Clients continue, and no plugin is replaced.
//
//test:long
func TestClockSteps(t *testing.T) {
	onEachBackend(t, func(t *testing.T, backend string) {
		s := newScene(t, backend)
		samePlugins := s.watchPlugins(t, nil)
		var clocks []*wallclock.Clock
		for _, n := range s.cluster.Nodes() {
			plugins, err := n.PluginPIDs()
			must.NoError(t, err)
			for _, pid := range append(plugins, n.PID()) {
				clocks = append(clocks, wallclock.Of(t, pid))
			}
		}
		// A false hang shows only if the host asks before the plugin's next turn, so there are several steps forward.
		const second, minute = time.Second, time.Minute
		for _, offset := range []time.Duration{5 * second, 35 * second, 5 * minute, 15 * minute, 30 * minute, -30 * minute, 0} {
			ctx := within(t, 20*time.Second)
			for _, c := range clocks {
				must.NoError(t, c.Set(offset))
			}
			wantOffset(ctx, t, s.cluster.Node(1), offset)
			must.NoError(t, s.awaitProgress(ctx))
			samePlugins()
		}
		t.Log("slowest acknowledgements:", s.slowest())
		s.awaitWhole(within(t, time.Minute), t)
		samePlugins()
		s.finish(t)
	})
}

// wantOffset checks that a step has reached a broker.
func wantOffset(ctx context.Context, t *testing.T, n *lab.Node, offset time.Duration) {
	t.Helper()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.Admin+"/readyz", http.NoBody)
	must.NoError(t, err)
	earliest := time.Now().Add(offset).Truncate(time.Second)
	resp, err := http.DefaultClient.Do(req)
	must.NoError(t, err)
	defer resp.Body.Close()
	date, err := http.ParseTime(resp.Header.Get("Date"))
	must.NoError(t, err)
	if date.Before(earliest) || date.After(time.Now().Add(offset)) {
		t.Fatalf("node %d has the time %v, want %v", n.ID, date, earliest)
	}
}
