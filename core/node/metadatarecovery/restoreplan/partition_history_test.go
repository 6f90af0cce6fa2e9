package restoreplan

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/partitiondirs"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

// logOf returns a node's replica of orders-0. starts holds pairs of an epoch and its first offset.
func logOf(node int32, end int64, starts ...int64) nodeCopy {
	c := own(node, int32(starts[len(starts)-2]), end)
	for pair := range slices.Chunk(starts, 2) {
		c.Epochs = append(c.Epochs, log.EpochMark{Epoch: int32(pair[0]), Start: pair[1], First: 1})
	}
	c.Start = starts[1]
	return c
}

func emptiedAt(node int32, end int64, maxEpoch int32) nodeCopy {
	return own(node, -1, end, func(c *partitiondirs.Copy) { c.Start, c.MaxEpoch = end, maxEpoch })
}

func (c nodeCopy) committedTo(offset int64) nodeCopy {
	c.Committed = offset
	return c
}

func (c nodeCopy) disputed() nodeCopy {
	c.Disputed = true
	return c
}

func (c nodeCopy) unlisted() nodeCopy {
	c.Own = false
	return c
}

func (c nodeCopy) whole() nodeCopy {
	c.Whole = true
	return c
}

func (c nodeCopy) suspect() nodeCopy {
	c.Suspect = true
	return c
}

// byAnotherLeader gives the last epoch other records.
func (c nodeCopy) byAnotherLeader() nodeCopy {
	c.Epochs[len(c.Epochs)-1].First++
	return c
}

func onPlugin() []metadata.Record { return onBackend("store", 2, 1, 2, 3) }

// outcomeOf describes what a plan does with the first partition of a topic.
func outcomeOf(plan *Plan, topic metadata.UUID, name string) string {
	p := plan.Image.Partition(topic, 0)
	got := fmt.Sprint(p.ISR)
	if p.UncleanEpoch == p.LeaderEpoch {
		got += " unclean"
	}
	for _, d := range plan.Report(1).Diverged {
		if d.Partition != name {
			continue
		}
		got += fmt.Sprintf(", %d loses %d-%d", d.Node, d.From, d.End)
		if slices.ContainsFunc(plan.Report(d.Node).SetAside, func(dir Directory) bool { return dir.Partition == name }) {
			got += " whole"
		}
	}
	for node := range int32(4) {
		for _, d := range plan.Deletions(node) {
			got += fmt.Sprintf(", %d deletes %d", node, d.Before)
		}
	}
	return got
}

// afterRestoreOfFirst returns surveys in which node 1 has run alone since a restore, and the others return.
func afterRestoreOfFirst(t *testing.T, present *metadata.Image, copies ...nodeCopy) []Survey {
	t.Helper()
	surveys := surveysOf(t, []int32{1, 2, 3}, present, copies...)
	surveys[0].Incarnation, surveys[0].Log.Incarnation = "second", "second"
	return surveys
}

func TestReturningReplicas(t *testing.T) {
	const restored = 1000 // the first leader epoch after the restore
	returned := logOf(2, 60, 0, 0, 1, 10)
	for name, tt := range map[string]struct {
		running, returned nodeCopy
		want              string
	}{
		"the cluster has written less":         {logOf(1, 30, 0, 0, restored, 10), returned.committedTo(60), "[1] unclean, 2 loses 10-60"},
		"it has written more, after a kill":    {logOf(1, 210, 0, 0, restored, 10), returned, "[1] unclean, 2 loses 10-60"},
		"it has written nothing":               {logOf(1, 10, 0, 0), returned, "[2]"},
		"it has only a deposed leader's tail":  {logOf(1, 12, 0, 0), returned, "[2] unclean, 1 loses 10-12"},
		"it has deleted what it has written":   {emptiedAt(1, 30, restored), returned, "[1] unclean, 2 loses 0-60"},
		"and has forgotten its epoch":          {emptiedAt(1, 30, -1), returned, "[1] unclean, 2 loses 0-60"},
		"the other has deleted all of its own": {logOf(1, 30, 0, 0, restored, 10), emptiedAt(2, 60, -1), "[1] unclean"},
		"its log starts after the other":       {logOf(1, 210, restored, 100), returned, "[1] unclean, 2 loses 0-60"},
		"the other log starts after its own":   {logOf(1, 30, 0, 0, restored, 10), logOf(2, 60, 1, 50), "[1] unclean, 2 loses 50-60"},
		"the replica was only behind":          {logOf(1, 30, 0, 0, restored, 10), logOf(2, 8, 0, 0), "[1]"},
		"it has deleted records that both had": {logOf(1, 10, 0, 5), returned, "[2], 2 deletes 5"},
		"the other history has deleted some":   {logOf(1, 30, 0, 0, restored, 10), logOf(2, 60, 0, 20), "[1] unclean, 2 loses 20-60, 1 deletes 10"},
	} {
		t.Run(name, func(t *testing.T) {
			present := imageOf(t, orders(restored+1, []int32{1, 2}, 1)...)
			plan, err := NewPlan(Input{File: present, Surveys: afterRestoreOfFirst(t, present, tt.running, tt.returned)})
			must.NoError(t, err)
			if got := outcomeOf(plan, ordersID, "orders-0"); got != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
		})
	}
}

// The offsets that groups have committed in the other history would skip records of the one that is kept.
func TestInternalTopicsFollowTheKeptHistory(t *testing.T) {
	const name = "__consumer_offsets"
	ofOffsets := func(c nodeCopy) nodeCopy {
		c.Topic, c.TopicID, c.Dir = name, otherID, name+"-0"
		return c
	}
	both, first := []int32{1, 2}, []int32{1}
	present := imageOf(t, append(orders(1000, both, 1), oneTopic(name, otherID, 1000, both, first)...)...)
	for want, running := range map[string]nodeCopy{"[1] unclean, 2 loses 3-4 whole": logOf(1, 30, 0, 0, 1000, 10), "[2]": logOf(1, 10, 0, 0)} {
		surveys := afterRestoreOfFirst(t, present, running, logOf(2, 60, 0, 0), ofOffsets(logOf(1, 3, 0, 0)), ofOffsets(logOf(2, 4, 0, 0)))
		plan, err := NewPlan(Input{File: present, Surveys: surveys})
		must.NoError(t, err)
		if got := outcomeOf(plan, otherID, name+"-0"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// Nodes 2 and 3 return to node 1, whose orders differ from theirs. Only they have committed offsets for those records.
func TestAnInternalPartitionDoesNotChangeHistories(t *testing.T) {
	const name = "__consumer_offsets"
	ofOffsets := func(c nodeCopy) nodeCopy {
		c.Topic, c.TopicID, c.Dir = name, otherID, name+"-0"
		return c
	}
	theirs, lost := ofOffsets(logOf(2, 4, 0, 0)), []int32{2}
	for title, tt := range map[string]struct {
		replicas, isr []int32
		offsets       []nodeCopy
		keep          []string
		want          string
	}{
		"the kept history has no copy": {lost, lost, []nodeCopy{theirs}, nil, "[2] unclean, 2 loses 0-4 whole"},
		"the operator keeps the topic": {lost, lost, []nodeCopy{theirs}, []string{name}, "[2]"},
		"the other copy is empty":      {lost, lost, []nodeCopy{ofOffsets(emptiedAt(2, 0, -1))}, nil, "[2]"},
		"the kept copy is empty":       {[]int32{1, 2}, []int32{1}, []nodeCopy{ofOffsets(emptiedAt(1, 0, -1)), theirs}, nil, "[1] unclean, 2 loses 0-4 whole"},
		"the kept copy may not lead":   {[]int32{1, 2}, lost, []nodeCopy{ofOffsets(logOf(1, 3, 0, 0)), theirs}, nil, "[1] unclean, 2 loses 3-4 whole"},
	} {
		t.Run(title, func(t *testing.T) {
			present := imageOf(t, append(orders(1000, []int32{1, 2}, 1), oneTopic(name, otherID, 1000, tt.replicas, tt.isr)...)...)
			copies := append([]nodeCopy{logOf(1, 30, 0, 0, 1000, 10), logOf(2, 60, 0, 0)}, tt.offsets...)
			plan, err := NewPlan(Input{File: present, Keep: tt.keep, Surveys: afterRestoreOfFirst(t, present, copies...)})
			must.NoError(t, err)
			if got := outcomeOf(plan, otherID, name+"-0"); got != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
		})
	}
}

// A restore has set the only copy of some offsets aside, and is repeated before any node has started.
func TestOffsetsThatWereSetAsideStayThere(t *testing.T) {
	const name = "__consumer_offsets"
	offsets := logOf(2, 4, 0, 0)
	offsets.Topic, offsets.TopicID, offsets.Dir = name, otherID, name+"-0"
	aside(&offsets.Copy)
	present := imageOf(t, append(oneTopic(name, otherID, 1000, []int32{2}, []int32{2}), metadata.PartitionChangeRecord{TopicID: otherID, Unclean: true})...)
	for want, keep := range [][]string{nil, {name}} {
		plan, err := NewPlan(Input{File: present, Keep: keep, Surveys: surveysOf(t, []int32{1, 2, 3}, present, offsets)})
		must.NoError(t, err)
		if got := plan.Report(2).BroughtBack; len(got) != want {
			t.Errorf("--keep %v brings back %v, want %d directories", keep, got, want)
		}
	}
}

// The first group has committed its offsets in the history that is set aside.
func TestInternalTopicsOfTheOtherHistoryGoAside(t *testing.T) {
	const name = "__consumer_offsets"
	offsets := logOf(2, 4, 0, 0)
	offsets.Topic, offsets.TopicID, offsets.Dir = name, otherID, name+"-0"
	kept := orders(1000, []int32{1, 2}, 1)
	present := imageOf(t, kept...)
	theirs := imageOf(t, append(kept, oneTopic(name, otherID, 0, []int32{2}, []int32{2})...)...)
	continued := logOf(1, 210, 0, 0, 1000, 10)
	for title, tt := range map[string]struct {
		file    *metadata.Image
		running nodeCopy
		keep    []string
		aside   bool
	}{
		"the records differ":      {present, continued, nil, true},
		"the file has the topic":  {theirs, continued, nil, true},
		"the operator keeps it":   {present, continued, []string{name}, false},
		"all records are in both": {present, logOf(1, 10, 0, 0), nil, false},
	} {
		t.Run(title, func(t *testing.T) {
			plan, err := NewPlan(Input{File: tt.file, Keep: tt.keep, Surveys: afterRestoreOfFirst(t, present, tt.running, logOf(2, 60, 0, 0), offsets)})
			must.NoError(t, err)
			if got := plan.Report(2).SetAside; (len(got) == 1) != tt.aside {
				t.Errorf("node 2 sets aside %v; want the offsets among that: %t", got, tt.aside)
			}
		})
	}
}

// Node 1 had missed a deletion when the topic was set aside.
func TestBroughtBackRecordsStayDeleted(t *testing.T) {
	setAside := func(c nodeCopy) nodeCopy {
		aside(&c.Copy)
		return c
	}
	stale, trimmed := setAside(logOf(1, 60, 0, 0)), setAside(logOf(2, 60, 0, 50))
	emptied := func(node int32) nodeCopy { return setAside(emptiedAt(node, 60, -1)) }
	for name, tt := range map[string]struct {
		copies []nodeCopy
		want   string
	}{
		"it has the same end":           {[]nodeCopy{stale, trimmed}, "[1 2], 1 deletes 50"},
		"it has the longest log":        {[]nodeCopy{setAside(logOf(1, 65, 0, 0)), trimmed}, "[1], 1 deletes 50"},
		"the others have deleted all":   {[]nodeCopy{stale, emptied(2), emptied(3)}, "[1], 1 deletes 60"},
		"one was about to start over":   {[]nodeCopy{stale, emptied(2)}, "[1]"},
		"it was unpacked from a backup": {[]nodeCopy{logOf(1, 60, 0, 0).unlisted(), trimmed}, "[1 2]"},
	} {
		t.Run(name, func(t *testing.T) {
			present := imageOf(t)
			plan, err := NewPlan(Input{File: present, Keep: []string{"orders"}, Surveys: surveysOf(t, []int32{1, 2, 3}, present, tt.copies...)})
			must.NoError(t, err)
			if got := outcomeOf(plan, ordersID, "orders-0"); got != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
		})
	}
}

// Node 1 has the history that is kept, and node 2 has deleted records in the other.
func TestDoubtfulDeletionsAreReported(t *testing.T) {
	kept := logOf(1, 30, 0, 0, 1000, 10)
	for name, tt := range map[string]struct {
		kept, other nodeCopy
		want        string // the doubts, and the number of deletions
	}{
		"a shared epoch shows the fork":   {kept, logOf(2, 60, 0, 5, 1, 10), "[] 1"},
		"that epoch is deleted":           {kept, logOf(2, 60, 1, 15), "[{orders-0 2 0 10}] 0"},
		"the other has the later epochs":  {logOf(1, 20, 0, 0, 1, 10), logOf(2, 30, 1000, 15), "[{orders-0 2 0 15}] 0"},
		"all its epochs are deleted":      {kept, emptiedAt(2, 60, -1), "[{orders-0 2 0 30}] 0"},
		"the kept records are all later":  {logOf(1, 30, 1000, 10), logOf(2, 60, 1, 15), "[] 0"},
		"both have deleted those offsets": {logOf(1, 30, 0, 20), logOf(2, 60, 1, 15), "[] 0"},
	} {
		t.Run(name, func(t *testing.T) {
			present := imageOf(t, orders(1001, []int32{1, 2}, 1)...)
			plan, err := NewPlan(Input{File: present, Surveys: afterRestoreOfFirst(t, present, tt.kept, tt.other), History: []int32{1}})
			must.NoError(t, err)
			if got := fmt.Sprint(plan.Report(1).Doubts, len(plan.Deletions(1))); got != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
		})
	}
}

// No node is on a side of both partitions, and one partition has three sides.
func TestHistoriesAreChosenInOrderOfPreference(t *testing.T) {
	var copies []nodeCopy
	for node := int32(1); node <= 5; node++ {
		c := logOf(node, 10, 0, 0)
		c.Epochs[0].First += log.Fingerprint(node)
		if node > 3 {
			c.Topic, c.TopicID, c.Dir = "other", otherID, "other-0"
		}
		copies = append(copies, c)
	}
	first, second := []int32{1, 2, 3}, []int32{4, 5}
	present := imageOf(t, append(orders(0, first, first...), oneTopic("other", otherID, 0, second, second)...)...)
	for _, tt := range []struct {
		chosen []int32
		want   string
	}{
		{[]int32{2}, "two histories"},
		{[]int32{2, 4}, "[2] [4]"},
		{[]int32{5, 1, 4, 2}, "[1] [5]"},
		{[]int32{3, 2, 1, 4, 5}, "[3] [4]"},
		{[]int32{2, 6}, "node 6, which does not take part"},
	} {
		plan, err := NewPlan(Input{File: present, Surveys: surveysOf(t, slices.Concat(first, second), present, copies...), History: tt.chosen})
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(plan.Image.Partition(ordersID, 0).ISR, plan.Image.Partition(otherID, 0).ISR)
		}
		if !strings.Contains(got, tt.want) {
			t.Errorf("--history %v: got %s, want %s", tt.chosen, got, tt.want)
		}
	}
}

func TestReplicasOfOneIncarnation(t *testing.T) {
	all := []int32{1, 2, 3}
	inSync := orders(2, all, all...)
	elected := append(orders(2, all, 1), metadata.PartitionChangeRecord{TopicID: ordersID, Unclean: true})
	old, later := func(node int32) nodeCopy { return logOf(node, 51, 0, 0) }, logOf(3, 2, 0, 0, 1, 1)
	for name, tt := range map[string]struct {
		present []metadata.Record
		copies  []nodeCopy
		chosen  []int32
		want    string
	}{
		"a deposed leader's tail":            {inSync, []nodeCopy{old(1), later}, nil, "[3]"},
		"a later leader has lost records":    {inSync, []nodeCopy{old(1).committedTo(51), later}, nil, "[3] unclean, 1 loses 1-51"},
		"a store has gone back":              {onPlugin(), []nodeCopy{old(1), old(2), later}, nil, "[1 2] unclean, 3 loses 1-2"},
		"and has repeated an epoch":          {onPlugin(), []nodeCopy{old(1).byAnotherLeader(), old(2), old(3)}, nil, "[2 3] unclean, 1 loses 0-51 whole"},
		"the majority has continued it":      {onPlugin(), []nodeCopy{old(1).committedTo(51), logOf(2, 2, 0, 0, 1, 1), later}, nil, "[2 3] unclean, 1 loses 1-51"},
		"its leader has missed the seal":     {inSync, []nodeCopy{old(1).disputed(), logOf(2, 2, 0, 0, 1, 1), later}, nil, "[2 3] unclean, 1 loses 1-51"},
		"a copy has stopped the loglet":      {onPlugin(), []nodeCopy{old(1).suspect(), old(2).suspect(), later.suspect()}, nil, "[1] unclean"},
		"and has deleted its records":        {onPlugin(), []nodeCopy{emptiedAt(1, 51, 0), logOf(2, 2, 0, 0, 1, 1), later}, nil, "[2 3] unclean"},
		"and has forgotten its epochs":       {orders(2, all, 2, 3), []nodeCopy{emptiedAt(1, 51, -1), logOf(2, 2, 0, 0, 1, 1), later}, nil, "[2 3] unclean"},
		"a deletion precedes any checkpoint": {inSync, []nodeCopy{old(1).unlisted(), logOf(2, 51, 0, 40).unlisted()}, nil, "[1 2], 1 deletes 40"},
		"or those that the others have":      {inSync, []nodeCopy{logOf(1, 51, 0, 40).disputed(), logOf(2, 2, 0, 0, 1, 1), later}, nil, "[2 3] unclean, 1 loses 40-51, 2 deletes 1, 3 deletes 1"},
		"neither side is a majority":         {onPlugin(), []nodeCopy{old(1).committedTo(51), logOf(2, 1, 0, 0), later}, nil, "refused"},
		"the operator chooses a side":        {onPlugin(), []nodeCopy{old(1).committedTo(51), logOf(2, 1, 0, 0), later.committedTo(2)}, []int32{1}, "[1] unclean, 3 loses 1-2"},
		"a replica has missed an election":   {elected, []nodeCopy{emptiedAt(1, 30, 2), old(2).committedTo(51)}, nil, "[1] unclean, 2 loses 0-51"},
		"a replica has missed a deletion":    {inSync, []nodeCopy{old(1), logOf(2, 51, 0, 40)}, nil, "[1 2], 1 deletes 40"},
		"and has the longest log":            {inSync, []nodeCopy{logOf(1, 55, 0, 0), emptiedAt(2, 51, 0)}, nil, "[1], 1 deletes 51"},
		"most replicas have deleted all":     {orders(2, all, 1), []nodeCopy{old(1), emptiedAt(2, 51, -1).whole(), emptiedAt(3, 51, -1).whole()}, nil, "[1], 1 deletes 51"},
		"a follower was about to start over": {orders(2, all, 1), []nodeCopy{old(1), emptiedAt(2, 40, 0)}, nil, "[1]"},
	} {
		t.Run(name, func(t *testing.T) {
			present := imageOf(t, tt.present...)
			plan, err := NewPlan(Input{File: present, Surveys: surveysOf(t, all, present, tt.copies...), History: tt.chosen})
			got := "refused"
			if !errors.Is(err, ErrTwoHistories) {
				must.NoError(t, err)
				got = outcomeOf(plan, ordersID, "orders-0")
			} else if !strings.Contains(err.Error(), "orders-0") {
				t.Errorf("the refusal does not name the partition: %v", err)
			}
			if got != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
		})
	}
}

// The store has epoch 1 from offset 1 on, where node 1 has epoch 0.
func TestAStoreMayNotSpreadAnotherHistory(t *testing.T) {
	present := imageOf(t, onPlugin()...)
	first, short, later := logOf(1, 51, 0, 0), logOf(2, 1, 0, 0), logOf(3, 2, 0, 0, 1, 1)
	for name, tt := range map[string]struct {
		copies []nodeCopy
		chosen []int32
		want   string // the nodes that take the store's records
	}{
		"a majority has the records":     {[]nodeCopy{first, logOf(2, 40, 0, 0)}, nil, "3"},
		"the kept history has them":      {[]nodeCopy{first, short, later}, []int32{1}, "3"},
		"they may be a deposed leader's": {[]nodeCopy{first, short, later}, nil, "123"},
	} {
		t.Run(name, func(t *testing.T) {
			compared, err := Compare(surveysOf(t, []int32{1, 2, 3}, present, tt.copies...), tt.chosen)
			must.NoError(t, err)
			got := ""
			for node := int32(1); node <= 3; node++ {
				filter, err := compared.ReplayFilter(node)
				must.NoError(t, err)
				taken := 0
				sink := filter(func(metadata.UUID, int32, []byte) error { taken++; return nil })
				must.NoError(t, sink(ordersID, 0, record.NewPlaceholder(1, 49, 1)), sink(ordersID, 0, record.NewPlaceholder(51, 0, 1)))
				if taken > 0 {
					got += fmt.Sprint(node)
				}
			}
			if got != tt.want {
				t.Errorf("the nodes %s take its records, want %s", got, tt.want)
			}
		})
	}
}

// Node 2 was restored by itself, and node 1 later. The partition must come from the same history as the metadata.
func TestSeparateRestoresDoNotMix(t *testing.T) {
	restoredAt := func(at time.Time) *metadata.Image {
		img, err := imageOf(t, orders(1, []int32{1, 2}, 1)...).AheadOfLogs(at)
		must.NoError(t, err)
		return img
	}
	kept, other := holding(t, 1, restoredAt(clock), 1, 5), holding(t, 2, restoredAt(clock.Add(-time.Minute)), 1, 5)
	kept.Incarnation, kept.Log.Incarnation, kept.Changed = "second", "second", clock
	for want, rival := range map[string]nodeCopy{
		"[1] unclean, 2 loses 10-30":       logOf(2, 30, 0, 0, 1000, 10),
		"[1] unclean, 2 loses 70-90 whole": logOf(2, 90, 1000, 70),
	} {
		kept.Copies, other.Copies = []partitiondirs.Copy{logOf(1, 60, 0, 0, 1, 10).Copy}, []partitiondirs.Copy{rival.Copy}
		plan, err := NewPlan(Input{File: restoredAt(clock), Surveys: []Survey{kept, other}})
		must.NoError(t, err)
		if got := outcomeOf(plan, ordersID, "orders-0"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// afterLoneLeader returns surveys in which node 1 has last seen leader epoch 1, and the other nodes have seen epoch 2.
func afterLoneLeader(t *testing.T, copies ...nodeCopy) (surveys []Survey) {
	t.Helper()
	for _, c := range copies {
		epoch := min(c.node, 2)
		s := holding(t, c.node, imageOf(t, onBackend("store", epoch, 1, 2, 3)...), uint64(epoch), 20*uint64(epoch))
		s.Copied, s.Copies = time.Time{}, []partitiondirs.Copy{c.Copy}
		surveys = append(surveys, s)
	}
	return surveys
}

// Node 1 has deleted all its records, and its log has forgotten their epochs. The store may have gone back since.
func TestAnEmptiedCopyDoesNotContinueEveryHistory(t *testing.T) {
	emptied := emptiedAt(1, 10, -1)
	forked := func(node int32, end int64) nodeCopy { return logOf(node, end, 0, 0, 1, 1, 2, 4) }
	for name, tt := range map[string]struct {
		copies []nodeCopy
		chosen []int32
		want   string // the outcome, and the doubtful deletions
	}{
		"the majority has continued":      {[]nodeCopy{emptied, forked(2, 8), forked(3, 8)}, nil, "[2 3] unclean [{orders-0 1 0 4}]"},
		"it has passed the emptied copy":  {[]nodeCopy{emptied, forked(2, 15), forked(3, 15)}, nil, "[2 3] [{orders-0 1 0 4}]"},
		"one of its nodes is left out":    {[]nodeCopy{emptied, forked(2, 8)}, nil, "refused"},
		"the operator keeps the records":  {[]nodeCopy{emptied, forked(2, 15)}, []int32{2}, "[2] unclean [{orders-0 1 0 4}]"},
		"the operator keeps the deletion": {[]nodeCopy{emptied, forked(2, 8)}, []int32{1}, "[1] unclean, 2 loses 0-8 []"},
		"the others may only be behind":   {[]nodeCopy{emptied, logOf(2, 8, 0, 0, 1, 1), logOf(3, 8, 0, 0, 1, 1)}, nil, "refused"},
		"most have deleted the records":   {[]nodeCopy{emptied, emptiedAt(2, 10, -1), forked(3, 8)}, nil, "[1 2] unclean []"},
		"the deletion is in a late epoch": {[]nodeCopy{forked(1, 8), emptiedAt(2, 10, -1)}, []int32{2}, "[2] unclean []"},
	} {
		t.Run(name, func(t *testing.T) {
			plan, err := NewPlan(Input{File: imageOf(t, onPlugin()...), Surveys: afterLoneLeader(t, tt.copies...), History: tt.chosen})
			got := "refused"
			if !errors.Is(err, ErrTwoHistories) {
				must.NoError(t, err)
				got = fmt.Sprint(outcomeOf(plan, ordersID, "orders-0"), " ", plan.Report(1).Doubts)
			}
			if got != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
		})
	}
}

func TestAnEmptiedCopyTakesOnlyItsOwnHistoryFromAStore(t *testing.T) {
	emptied := emptiedAt(1, 10, -1)
	leftOut := append(afterLoneLeader(t, emptied), restoredOn(t, 2, imageOf(t, orders(2, []int32{1, 2}, 2)...), true))
	for name, surveys := range map[string][]Survey{
		"a power cut has taken the later epoch from node 2": afterLoneLeader(t, emptied, logOf(2, 4, 0, 0, 1, 1)),
		"node 2 has left the store in a restore":            leftOut,
	} {
		compared, err := Compare(surveys, []int32{surveys[0].Node})
		must.NoError(t, err)
		filter, err := compared.ReplayFilter(1)
		must.NoError(t, err)
		for epoch, want := range map[int32]bool{1: true, 2: false} {
			continued := false
			sink := filter(func(_ metadata.UUID, _ int32, b []byte) error {
				continued = record.Batch(b).BaseOffset() == 10
				return nil
			})
			must.NoError(t, sink(ordersID, 0, record.NewPlaceholder(4, 5, epoch)), sink(ordersID, 0, record.NewPlaceholder(10, 0, 2)))
			if continued != want {
				t.Errorf("%s, and offsets 4 to 9 are in epoch %d: the copy takes offset 10: %t, want %t", name, epoch, continued, want)
			}
		}
	}
}

// Node 2 ends before the kept records begin. Only a store can have given its last offsets to other records.
func TestACopyThatADeletionHasOvertaken(t *testing.T) {
	const setAside = "[1 3] unclean [{orders-0 [1 3] 2 0 17}]"
	onISR, behind := orders(1, []int32{1, 2, 3}, 1), logOf(2, 17, 1, 0).committedTo(17)
	for name, tt := range map[string]struct {
		records []metadata.Record
		behind  nodeCopy
		want    string
	}{
		"on a plugin":         {onPlugin(), behind, setAside},
		"on in-sync replicas": {onISR, behind, "[1 3] []"},
		"it has left a store": {onISR, behind.disputed(), setAside},
	} {
		img := imageOf(t, tt.records...)
		surveys := surveysOf(t, []int32{1, 2, 3}, img, logOf(1, 21, 2, 19), tt.behind, logOf(3, 21, 2, 19))
		plan, err := NewPlan(Input{File: img, Surveys: surveys})
		must.NoError(t, err)
		if got := fmt.Sprint(outcomeOf(plan, ordersID, "orders-0"), " ", plan.Report(2).Overtaken); got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

// The majority has lost its last records in a crash, so the first election will choose the most complete replica.
func TestAnotherHistoryCannotWinTheFirstElection(t *testing.T) {
	present := imageOf(t, onPlugin()...)
	for name, other := range map[string]nodeCopy{"it has a later epoch": logOf(3, 16, 0, 0, 2, 7), "it is empty at a later offset": emptiedAt(3, 16, 0)} {
		for _, shortened := range []bool{false, true} {
			first, second := logOf(1, 10, 0, 0, 1, 5), logOf(2, 10, 0, 0, 1, 5)
			first.Shortened, second.Shortened = shortened, shortened
			plan, err := NewPlan(Input{File: present, Surveys: surveysOf(t, []int32{1, 2, 3}, present, first, second, other)})
			must.NoError(t, err)
			if isr := plan.Image.Partition(ordersID, 0).ISR; !slices.Equal(isr, []int32{1, 2}) {
				t.Errorf("%s: the ISR is %v, want nodes 1 and 2", name, isr)
			}
			if got := plan.Report(3).SetAside; (len(got) == 1) != shortened {
				t.Errorf("%s: node 3 sets aside %v; want its copy among that: %t", name, got, shortened)
			}
		}
	}
}

// Node 3 has continued the store alone in epoch 1 from offset 1 on. A power cut has left no copy that shows it.
func TestAStoreThatAnotherHistoryHasContinuedSpreadsNothing(t *testing.T) {
	img := imageOf(t, onPlugin()...)
	surveys := []Survey{holding(t, 1, img, 2, 50), holding(t, 2, img, 2, 50), holding(t, 3, img, 3, 45)}
	for i, c := range []nodeCopy{logOf(1, 51, 0, 0), logOf(2, 1, 0, 0), logOf(3, 1, 0, 0)} {
		surveys[i].Copies = append(surveys[i].Copies, c.Copy)
	}
	compared, err := Compare(surveys, nil)
	must.NoError(t, err)
	for node, want := range map[int32]bool{2: false, 3: true} {
		filter, err := compared.ReplayFilter(node)
		must.NoError(t, err)
		taken := false
		sink := filter(func(metadata.UUID, int32, []byte) error { taken = true; return nil })
		must.NoError(t, sink(ordersID, 0, record.NewPlaceholder(1, 4, 1)))
		if taken != want {
			t.Errorf("node %d takes the store's records: %t, want %t", node, taken, want)
		}
	}
}

// Two separate restores have chosen the same leader epoch, and node 1 has deleted the batch that would show it.
func TestSeparateRestoresMayRepeatAnEpoch(t *testing.T) {
	img, err := imageOf(t, orders(1, []int32{1, 2}, 1)...).AheadOfLogs(clock)
	must.NoError(t, err)
	first := int64(img.Partition(ordersID, 0).LeaderEpoch)
	kept, other := holding(t, 1, img, 1, 5), holding(t, 2, img, 1, 5)
	kept.Incarnation, kept.Log.Incarnation = "second", "second"
	for epoch, want := range map[int64]string{first: "[1] unclean, 2 loses 0-25 whole", first - 1: "[2], 2 deletes 19"} {
		kept.Copies, other.Copies = []partitiondirs.Copy{logOf(1, 20, epoch, 19).Copy}, []partitiondirs.Copy{logOf(2, 25, 0, 0, epoch, 18).Copy}
		plan, err := NewPlan(Input{File: img, Surveys: withSamples([]Survey{kept, other}), History: []int32{1}})
		must.NoError(t, err)
		if got := outcomeOf(plan, ordersID, "orders-0"); got != want {
			t.Errorf("epoch %d after a restore at %d: got %s, want %s", epoch, first, got, want)
		}
	}
}
