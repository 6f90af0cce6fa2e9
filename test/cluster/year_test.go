//go:build integration && linux

package cluster

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/network"
)

var (
	yearTime    = flag.Duration("year", 0, "how long TestYear takes steps; it takes each at least once, and 0 skips it")
	yearBackend = flag.String("year.backend", "etcd-raft", "the first backend of TestYear")
	yearSteps   = flag.String("year.steps", "", "the only steps that TestYear takes after the upgrade, as NAME or NAME:NUMBER from a timeline, with commas")
)

// TestYear upgrades a secure cluster of five nodes under every kind of workload, and then takes it through the
// operators' procedures and through faults, in an order derived from the seed. After each step the cluster must be
// clean, and every workload must make progress.
//
//test:stress -year=20m -seed=${SEED} -year.backend=${BACKEND}
//test:wide
func TestYear(t *testing.T) {
	if !yearWanted() {
		t.Skip("-year is not set; run make year")
	}
	listed, err := parseSteps(*yearSteps)
	must.NoError(t, err)
	y := &year{t: t, seed: cmp.Or(*chaosSeed, uint64(time.Now().UnixNano()))}
	t.Cleanup(func() {
		t.Logf("repeat with -year=%v -seed=%d -year.backend=%s -year.steps=%s; timeline:\n%v", *yearTime, y.seed, *yearBackend, *yearSteps, strings.Join(y.events, "\n"))
	})
	y.found(within(t, time.Minute))
	begun := time.Now()
	y.take(seededStep{name: "upgrade", do: (*year).upgrade})
	for _, c := range listed {
		y.take(c)
	}
	if len(listed) == 0 {
		y.takeDecks(begun)
	}
	y.verify(within(t, time.Minute))
}

func yearWanted() bool { return *yearTime > 0 || *yearSteps != "" }

// year is the state of one run. Only the test's goroutine uses it.
type year struct {
	t      *testing.T
	seed   uint64
	events timeline
	random *rand.Rand // of the current step
	usage  []usage    // after each step
	stacks []usage    // likewise, the brokers' goroutines by function

	c, source *lab.Cluster // source is what c mirrors
	partner   *lab.Cluster // runs only during a drill
	lan       *network.LAN
	keys      *keyring
	lastID    int    // node ids are never reused
	restores  int    // numbers the location of backups
	store     string // the directory for tiered topics

	flows []*flow
	chain *chain
	queue *queue
	table *table
}

func (y *year) must(err error) {
	y.t.Helper()
	must.NoError(y.t, err)
}

// note adds a detail of the current step to the timeline.
func (y *year) note(format string, args ...any) {
	y.events.record(time.Now(), "    "+fmt.Sprintf(format, args...))
}

// takeDecks fills the run's time. A restart hides a leak, so no broker restarts in the last quarter.
func (y *year) takeDecks(begun time.Time) {
	for c := range deal(y.seed, slices.Concat(restartingSteps, liveSteps), begun.Add(*yearTime*3/4)) {
		y.take(c)
	}
	switch size := len(y.c.Nodes()); { // the last deck was cut short
	case size < yearNodes:
		y.take(seededStep{yearStep: growStep})
	case size > yearNodes:
		y.take(seededStep{yearStep: drainStep})
	}
	y.must(y.c.Move(within(y.t, time.Minute), lab.ISR, movingTopics()...))
	y.note("no broker restarts from here on")
	restless := len(y.usage)
	for c := range deal(y.seed, liveSteps, time.Now().Add(*yearTime/4)) {
		y.take(c)
	}
	y.wantLevel("over the whole run", y.usage, goroutines, descriptors, consensusSegments, commitLog, tieredTail, compactedLogs, otherFiles)
	// A heap takes minutes to reach its size, so memory is comparable only without restarts.
	y.wantLevel("since the last restart", y.usage[restless:], goroutines, descriptors, memory, liveHeap)
	y.wantNoGoroutineLeak(y.stacks[restless:], seriesOf(y.usage[restless:], lanes))
}

// take takes one step, and checks what must hold after each.
func (y *year) take(c seededStep) {
	ctx := within(y.t, time.Minute)
	y.events.record(time.Now(), c)
	y.t.Log(y.events[len(y.events)-1])
	y.random = rand.New(rand.NewPCG(y.seed, c.number))
	c.do(y, ctx)
	y.awaitClean(ctx)
	y.awaitProgress(ctx)
	y.wantStrangerRefused(ctx)
	y.measure(ctx)
	y.t.Log(y.events[len(y.events)-1])
}
