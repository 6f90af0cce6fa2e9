package reassignment

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/cluster/settings"
)

func TestRateAsTyped(t *testing.T) {
	for typed, want := range map[string]int64{
		"0": 0, "010": 10, "1_000": 1000, "500B": 500, " 50MB ": 50e6, "50 mb/s": 50e6, "20M": 20e6, "64k": 64e3, "1.5GiB": 3 << 29, "10Mi": 10 << 20, ".5kb": 500,
		"": -1, "-1": -1, "fast": -1, "MB": -1, "0.1": -1, "10Mbit": -1, "1,500MB": -1, "1,5MB": -1, "99999999TB": -1,
	} {
		var f cli.Rate
		if err := f.Set(typed); (err != nil) != (want < 0) || err == nil && f.Bytes != want {
			t.Errorf("%q: got %d, %v; want %d", typed, f.Bytes, err, want)
		}
	}
}

func TestProgress(t *testing.T) {
	for _, tt := range []struct {
		name    string
		columns func() int
		want    string
	}{
		{"pipe", nil, "one\nthree, long\n"},
		{"terminal", func() int { return 6 }, eraseLine + "one" + eraseLine + "two" + eraseLine + "one" + eraseLine + "three" + eraseLine},
	} {
		var out strings.Builder
		p, start := &progress{w: &out, columns: tt.columns}, time.Now()
		for i, line := range []string{"one", "two", "one", "three, long"} {
			p.show(start.Add([]time.Duration{0, time.Second, time.Minute, time.Hour}[i]), func() string { return line })
		}
		p.clear()
		if out.String() != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, &out, tt.want)
		}
	}
}

func moveOf(partition int32, from, to []int32) move {
	return move{Topic: "t", Partition: partition, From: from, To: to}
}

// Moves that were already under way take up places. Reordering and redirecting need none.
func TestBatchesStayWithinParallel(t *testing.T) {
	type ids = []int32
	underWay := moveOf(0, ids{1}, ids{2})
	underWay.UnderWay = true
	e := newExecution(&run{Flags: &Flags{parallel: 2}}, []move{
		underWay, moveOf(1, ids{1}, ids{2}), moveOf(2, ids{1}, ids{2}), moveOf(3, ids{1, 2}, ids{2, 1}), moveOf(4, ids{3}, ids{2}),
	})
	var started ids
	for _, m := range e.nextBatch(&status{moving: map[key]reassignment{{"t", 0}: {}, {"t", 4}: {}}}) {
		started = append(started, m.Partition)
	}
	if !slices.Equal(started, ids{1, 3, 4}) || len(e.queue) != 1 {
		t.Errorf("started %v, and %+v wait", started, e.queue)
	}
}

func TestReassignmentsUnderWay(t *testing.T) {
	type ids = []int32
	s := &snapshot{
		status{
			brokers: []adminclient.Broker{{ID: 1}, {ID: 2}, {ID: 3}},
			moving:  map[key]reassignment{{"t", 0}: {ids{1}, ids{2}}, {"t", 1}: {ids{1}, ids{2}}, {"t", 2}: {ids{2}, ids{1}}},
		},
		map[key]partition{{"t", 0}: {leader: 1, replicas: ids{2, 1}}, {"t", 1}: {leader: 1, replicas: ids{2, 1}}, {"t", 2}: {leader: 2, replicas: ids{1, 2}}},
	}
	if moves, err := (rebalance{}).plan(s); err != nil || len(moves) > 0 {
		t.Errorf("a rebalance interferes: %+v, %v", moves, err)
	}
	moves, err := draining{drain: drain{2}}.plan(s)
	if err != nil || len(moves) != 2 || moves[0].Partition != 0 || moves[1].Partition != 1 {
		t.Errorf("got %+v, %v; want a drain to redirect only the two moves to its broker", moves, err)
	}
}

func TestInternalTopicsShrinkWithTheCluster(t *testing.T) {
	const offsets, refusal = settings.OffsetsTopic, "too few brokers"
	three := []adminclient.Broker{{ID: 1}, {ID: 2}, {ID: 3}}
	for name, tt := range map[string]struct {
		brokers  []adminclient.Broker
		topic    string
		replicas []int32
		goal     draining
		want     string
	}{
		"to two":                {three, offsets, []int32{1, 2, 3}, draining{drain: drain{1}}, "[1 2 3] [2 3]"},
		"to one":                {three, offsets, []int32{1, 2, 3}, draining{drain: drain{2, 3}}, "[1 2 3] [1]"},
		"to another broker":     {three, offsets, []int32{2, 3}, draining{drain: drain{2, 3}}, "[2 3] [1]"},
		"not if there is room":  {append(three, adminclient.Broker{ID: 4}), offsets, []int32{1, 2, 3}, draining{drain: drain{3}}, "[1 2 3] [1 2 4]"},
		"not during an outage":  {append(three, adminclient.Broker{ID: 4, Fenced: true}), offsets, []int32{1, 2, 3}, draining{drain: drain{3}}, refusal},
		"not against a setting": {three, offsets, []int32{1, 2, 3}, draining{drain{3}, map[string]int{settings.OffsetsFactor: 3}}, refusal},
		"not a user's topic":    {three, "orders", []int32{1, 2, 3}, draining{drain: drain{3}}, refusal},
	} {
		moves, err := tt.goal.plan(&snapshot{status{brokers: tt.brokers}, map[key]partition{{tt.topic, 0}: {leader: 2, replicas: tt.replicas}}})
		got := fmt.Sprint(err)
		if len(moves) == 1 {
			got = fmt.Sprint(moves[0].From, moves[0].To)
		}
		if !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

// Broker 1 is being drained, and is down.
func TestOnlyPossibleElectionsAreAwaited(t *testing.T) {
	for name, tt := range map[string]struct {
		partition
		want bool
	}{
		"another replica is up": {partition{leader: -1, replicas: []int32{1, 2}}, true},
		"it leads":              {partition{leader: 2, replicas: []int32{1, 2}}, false},
		"there is no other":     {partition{leader: -1, replicas: []int32{1}}, false},
		"on another broker":     {partition{leader: -1, replicas: []int32{2}}, false},
	} {
		s := &snapshot{status{brokers: []adminclient.Broker{{ID: 1, Fenced: true}, {ID: 2}}}, map[key]partition{{"t", 0}: tt.partition}}
		if got := s.mayElect(drain{1}); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
