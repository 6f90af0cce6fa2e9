//go:build integration && linux

package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/cluster/audit"
)

// profile returns one of a broker's profiles as text, which go tool pprof also reads. With -artifacts, the files stay.
func (y *year) profile(ctx context.Context, n *lab.Node, name string) string {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.Admin+"/debug/pprof/"+name+"?debug=1&gc=1", http.NoBody)
	y.must(err)
	resp, err := y.c.Login.Admin.RoundTrip(req)
	y.must(err)
	page, err := io.ReadAll(resp.Body)
	y.must(errors.Join(err, resp.Body.Close()))
	if resp.StatusCode != http.StatusOK {
		y.t.Fatalf("the %s profile of node %d: %s: %.200s", name, n.ID, resp.Status, page)
	}
	y.must(os.WriteFile(filepath.Join(y.t.ArtifactDir(), fmt.Sprintf("node-%d-%s-%03d", n.ID, name, len(y.usage))), page, 0o600))
	return string(page)
}

// liveHeap returns the bytes that survive a collection. It leaves out the cache of tiered reads, which each online backup
// fills further, up to a limit that the year does not reach.
func (y *year) liveHeap(ctx context.Context, n *lab.Node) int64 {
	y.profile(ctx, n, "heap") // a pool keeps its buffers through one collection
	size, err := audit.LiveHeap(y.profile(ctx, n, "heap"), "remotelog.Block.read")
	y.must(err)
	return size
}

// countGoroutines adds a broker's goroutines to those of their outermost function, and returns their number.
func (y *year) countGoroutines(ctx context.Context, n *lab.Node, byFunction usage) (total int64) {
	_, stacks, _ := strings.Cut(y.profile(ctx, n, "goroutine"), "\n")
	for stack := range strings.SplitSeq(strings.TrimSpace(stacks), "\n\n") {
		var count int64
		_, err := fmt.Sscan(stack, &count)
		y.must(err)
		outermost := ""
		for frame := range strings.Lines(stack) {
			if words := strings.Fields(frame); len(words) > 2 && words[0] == "#" && !strings.HasPrefix(words[2], "sync.") && !strings.Contains(words[2], "errgroup.") {
				outermost, _, _ = strings.Cut(words[2], "+")
			}
		}
		byFunction[outermost] += count
		total += count
	}
	return total
}

// startedOnFirstUse holds the most goroutines that a broker needs of the functions that stay once they have started.
// Their number rises while leaders move.
var startedOnFirstUse = map[string]int64{
	// One for each partition of the two coordinators' topics that it has led.
	"coordinator.(*Shards[...]).Run.func1": 2 * coordinatorPartitions,
	// For each of the two mirror sources, one client oversees and one copies.
	"kgo.(*Client).updateMetadataLoop":  4,
	"kgo.(*Client).reapConnectionsLoop": 4,
}

// wantNoGoroutineLeak judges each function by itself, because a slow leak disappears in the total.
func (y *year) wantNoGoroutineLeak(samples []usage, openLanes []int64) {
	for function := range samples[len(samples)-1] {
		series := seriesOf(samples, function)
		if dialsLane(function) || servesLane(function) {
			series = withAllLanes(series, openLanes, 1)
		}
		if audit.Accumulates(series) && slices.Max(series) > yearNodes*startedOnFirstUse[path.Base(function)] {
			y.t.Errorf("the goroutines of %s accumulate: %v", function, series)
		}
	}
}
