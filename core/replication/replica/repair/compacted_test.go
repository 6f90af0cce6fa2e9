package repair

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/slow"
)

// compactedNodes returns replicas with one segment for each key. "-k" is a tombstone.
func compactedNodes(t *testing.T, keys string) []*node {
	nodes := emptyNodes(t, Pace{})
	for _, n := range nodes {
		n.compacted.Store(true)
		for key := range strings.FieldsSeq(keys) {
			b := record.NewBuilder()
			if deleted, ok := strings.CutPrefix(key, "-"); ok {
				b.Add(1, []byte(deleted), nil)
			} else {
				b.Add(1, []byte(key), []byte("value of "+key))
			}
			cfg := log.DefaultConfig()
			cfg.SegmentBytes = 100
			must.NoError(t, n.log.Reconfigure(cfg))
			_, err := n.log.AppendAsLeader(0, b.Bytes(), log.AppendOptions{})
			must.NoError(t, err)
		}
		n.committed.Store(n.log.End())
	}
	return nodes
}

// compact also removes the tombstones before offset upTo-1.
func (n *node) compact(upTo int64) {
	for _, upTo := range []int64{upTo - 1, upTo} {
		_, err := n.log.Clean(n.t.Context(), log.CleanPolicy{UpTo: upTo, MapBytes: 1 << 10})
		must.NoError(n.t, err)
		time.Sleep(time.Millisecond)
	}
}

// rotBatches damages the batches at some offsets, without the log noticing.
func (n *node) rotBatches(offsets ...int64) {
	for _, offset := range offsets {
		b, err := n.log.Read(offset, offset+1, 1, true)
		must.NoError(n.t, err)
		for name, content := range n.fs.Files() {
			if at := bytes.Index(content, b); at >= 0 {
				n.fs.Rot(name, at+len(b)-1, 1)
			}
		}
	}
}

func (n *node) scrub() {
	must.NoError(n.t, n.log.Scrub(0, n.log.End(), func(log.Scrubbed) error { return nil }))
}

// wantKeys compares the keys that a consumer ends up with if it seeks past any damage.
func (n *node) wantKeys(want string) {
	n.t.Helper()
	live := map[string]bool{}
	for offset := range n.log.End() {
		b, err := n.log.Read(offset, offset+1, 1, true)
		if err != nil || len(b) == 0 {
			continue
		}
		for r, err := range record.Batch(b).Records(record.DefaultDecompressLimits()) {
			must.NoError(n.t, err)
			if live[string(r.Key)] = true; r.Value == nil {
				delete(live, string(r.Key))
			}
		}
	}
	if got := strings.Join(slices.Sorted(maps.Keys(live)), " "); got != want {
		n.t.Errorf("node %d has the keys %q, want %q", n.id, got, want)
	}
}

func TestAStaleReplicaBringsNoKeyBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := compactedNodes(t, "k a -k b c d")
		nodes[0].compact(5)
		nodes[2].compact(5)
		must.NoError(t, nodes[1].log.Truncate(2))
		nodes[2].down.Store(true)
		nodes[0].rotBatches(0)
		nodes[0].scrub()
		nodes[0].wantAfter(time.Minute, "0-0 waiting")
		nodes[2].down.Store(false)
		nodes[0].wantAfter(time.Minute)
		nodes[0].wantKeys("a b c d")
	})
}

//test:omit race
func TestReplicasThatAreCompactedAndDamagedDifferentlyHeal(t *testing.T) {
	slow.Test(t)
	const offsets = 6
	for i := range int64(offsets * offsets * offsets) {
		places := []int64{i % offsets, i / offsets % offsets, i / offsets / offsets}
		if len(slices.Compact(slices.Sorted(slices.Values(places)))) < len(places) {
			continue
		}
		synctest.Test(t, func(t *testing.T) {
			defer func() {
				if t.Failed() {
					t.Log("damaged offsets:", places)
				}
			}()
			nodes := compactedNodes(t, "k j -k a -j b c")
			nodes[0].compact(6)
			nodes[2].compact(4)
			for _, n := range nodes {
				n.rotBatches(places[n.id])
			}
			for _, n := range nodes {
				n.scrub()
			}
			for _, n := range nodes {
				n.wantAfter(time.Minute)
				n.wantKeys("a b c")
			}
		})
	}
}

func TestSkippingMixesOnlyTheNamedOffsets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := compactedNodes(t, "k a -k b c d")
		nodes[0].compact(5)
		for _, n := range nodes {
			n.rotBatches(3)
		}
		nodes[0].rotBatches(0)
		nodes[0].scrub()
		for _, n := range nodes {
			n.Repairer.Skip(adminrpc.PartitionRange{Topic: "t", First: 3, Last: 3})
			time.Sleep(time.Minute)
			nodes[0].wantKeys("a c d")
		}
		nodes[0].wantAfter(time.Minute)
	})
}

func TestAnOperatorMayAcceptAMix(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := compactedNodes(t, "k a -k b c d")
		nodes[0].compact(5)
		must.NoError(t, nodes[1].log.Truncate(2))
		must.NoError(t, nodes[2].log.Truncate(2))
		nodes[0].rotBatches(1)
		nodes[0].scrub()
		nodes[0].wantAfter(time.Minute, "1-1 waiting")
		nodes[0].Repairer.Skip(adminrpc.PartitionRange{Topic: "t", First: 1, Last: 1})
		nodes[0].wantAfter(time.Minute)
		nodes[0].wantKeys("a b c d")
	})
}

// The follower would fetch the rest from a leader that no longer has the tombstone.
func TestAFollowerThatCatchesUpTakesNoKeyFromAStaleReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := compactedNodes(t, "k a b -k c d e")
		nodes[0].compact(6)
		follower := nodes[2]
		must.NoError(t, follower.log.Truncate(2))
		follower.behind.Store(true)
		follower.rotBatches(0)
		follower.scrub()
		follower.wantAfter(time.Minute)
		follower.wantKeys("a")
	})
}

// A broker with a spare learns from the blank offsets that it must keep its copy.
func TestASkipOutlastsCompaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := compactedNodes(t, "a b c d e f")
		for _, n := range nodes {
			n.rotBatches(2)
		}
		n := nodes[0]
		n.scrub()
		n.Repairer.Skip(adminrpc.PartitionRange{Topic: "t", First: 2, Last: 2})
		n.wantAfter(time.Minute)
		must.NoError(t, n.log.Reconfigure(log.DefaultConfig())) // one segment, which does not end with the skip
		n.compact(5)
		var blank []int64
		must.NoError(t, n.log.Scrub(0, n.log.End(), func(step log.Scrubbed) error {
			if step.Blank > 0 {
				blank = append(blank, step.Offset-step.Blank, step.Offset)
			}
			return nil
		}))
		if !slices.Equal(blank, []int64{2, 3}) {
			t.Errorf("the blank ranges have the bounds %v, want [2 3]", blank)
		}
	})
}
