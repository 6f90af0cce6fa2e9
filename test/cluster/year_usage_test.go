//go:build integration && linux

package cluster

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/cluster/audit"
)

// The resources. Files are counted by kind, so that large ones do not hide the growth of others.
const (
	memory            = "memory-KiB"
	liveHeap          = "live-heap-KiB"
	goroutines        = "goroutines"
	descriptors       = "descriptors"
	consensusLogs     = "consensus-KiB"
	consensusSegments = "consensus-segments"
	commitLog         = "wal-KiB"
	tieredTail        = "tiered-KiB"
	compactedLogs     = "compacted-KiB"
	otherFiles        = "other-files-KiB"
)

// usage is what all nodes use together, by resource.
type usage map[string]int64

// measure notes the cluster's usage. Only samples of five nodes are kept, because others are not comparable.
func (y *year) measure(ctx context.Context) {
	processes := costOf(y.t, y.c.Nodes())
	u, byFunction := usage{memory: processes.kib, descriptors: processes.files}, usage{}
	for _, n := range y.c.Nodes() {
		u[goroutines] += y.countGoroutines(ctx, n, byFunction)
		u[liveHeap] += y.liveHeap(ctx, n) >> 10
		u[consensusSegments] += y.countSegments(n)
		entries, err := os.ReadDir(n.DataDir())
		y.must(err)
		for _, e := range entries {
			if use := useOf(e.Name()); use != "" {
				u[use] += changingSize(y.t, filepath.Join(n.DataDir(), e.Name())) >> 10
			}
		}
	}
	u[lanes] = y.countLanes(byFunction)
	y.note("%d nodes use %v", len(y.c.Nodes()), u)
	if u[consensusLogs]<<10 > u[consensusSegments]*filesPerSegment*consensusSegmentBytes {
		y.t.Errorf("the backends use %d KiB for %d segments", u[consensusLogs], u[consensusSegments])
	}
	if len(y.c.Nodes()) == yearNodes {
		y.usage, y.stacks = append(y.usage, u), append(y.stacks, byFunction)
	}
}

// A backend preallocates its segments and keeps spare ones, so its bytes jump severalfold with the age of its logs. The
// number of segments must level off instead, and it bounds the bytes.
const (
	consensusSegmentBytes = 1 << 20
	filesPerSegment       = 3 // itself and two spares
)

// countSegments returns the number of segments in a node's consensus logs. It allows for one retired log.
func (y *year) countSegments(n *lab.Node) (count int64) {
	var retired []string
	y.must(filepath.WalkDir(filepath.Join(n.DataDir(), "consensus"), func(path string, _ fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist): // the node is removing it
			return nil
		case filepath.Ext(path) == ".retired":
			retired = append(retired, path)
			return fs.SkipDir
		case filepath.Ext(path) == ".seg":
			count++
		}
		return err
	}))
	if len(retired) > 1 {
		y.t.Errorf("node %d keeps several retired logs: %v", n.ID, retired)
	}
	return count
}

// useOf returns the resource that an entry of a data directory counts towards, or "" if it is meant to grow.
func useOf(entry string) string {
	topic := entry[:max(0, strings.LastIndex(entry, "-"))]
	switch {
	case slices.Contains(completeTopics(), topic):
		return ""
	case entry == "consensus":
		return consensusLogs
	case entry == "wal":
		return commitLog
	case topic == tieredTopic:
		return tieredTail
	case slices.Contains(compactedTopics, topic):
		return compactedLogs
	}
	return otherFiles
}

func seriesOf(samples []usage, resource string) (series []int64) {
	for _, u := range samples {
		series = append(series, u[resource])
	}
	return series
}

func (y *year) wantLevel(period string, samples []usage, resources ...string) {
	if *yearTime < 5*tombstoneTime {
		y.t.Logf("SKIPPED, and so not tested: whether usage levels off %s, which needs -year=%v", period, 5*tombstoneTime)
		return
	}
	for _, resource := range resources {
		series := withAllLanes(seriesOf(samples, resource), seriesOf(samples, lanes), laneCost[resource])
		y.note("%s, %s: %v", period, resource, series)
		if err := audit.LevelsOff(series); err != nil {
			y.t.Errorf("%s, %s %v", period, resource, err)
		}
	}
}
