package create

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/core/ops/backup/repository"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

func (c *fakeCluster) damageLast(folder string) {
	all := c.store.Objects(folder)
	must.NoError(c.t, c.store.Put(c.t.Context(), all[len(all)-1].Name, strings.NewReader("damaged")))
}

// Offset 4 is gone before the second point. If it was the tombstone of "a", that record must not come back.
func TestHoleBetweenTwoPoints(t *testing.T) {
	const continued, renewed = "0-6 [abcd f]", "0-6 [bcdf]"
	for name, tt := range map[string]struct {
		policy      string
		change      func(*fakeCluster)
		want, holes string
	}{
		"no tombstone was removed":      {"compact", func(c *fakeCluster) { c.compaction.Clean = 6 }, continued, "[{4 6}]"},
		"only one that was copied":      {"compact", func(c *fakeCluster) { c.compaction.Erased = 4 }, continued, "[{4 6}]"},
		"a tombstone was removed":       {"compact", func(c *fakeCluster) { c.compaction.Erased = 5 }, renewed, "[{0 6}]"},
		"the broker has restarted":      {"compact", func(c *fakeCluster) { c.compaction.Opened++ }, renewed, "[{0 6}]"},
		"another leader":                {"compact", func(c *fakeCluster) { c.epoch++ }, renewed, "[{0 6}]"},
		"the point is too old to say":   {"compact", func(c *fakeCluster) { c.amend(asFirstVersion) }, renewed, "[{0 6}]"},
		"compacted only in between":     {"delete", func(c *fakeCluster) { c.compaction.Clean = 6 }, renewed, "[{0 6}]"},
		"never compacted":               {"delete", func(*fakeCluster) {}, continued, "[]"},
		"compacted before the last one": {"delete", func(c *fakeCluster) { c.compaction.Clean = 4 }, continued, "[]"},
	} {
		withCluster(t, name, func(t *testing.T, c *fakeCluster) {
			c.set("cleanup.policy", tt.policy)
			c.backUp()
			c.rewrite(0, "_bcd_f")
			tt.change(c)
			c.backUp()
			c.wantPoint(tt.want)
			if got := c.newestPoint().Topics[0].Partitions[0].History; fmt.Sprint(got.Holes) != tt.holes || !got.Tracked {
				t.Errorf("got %+v, want the holes %s", got, tt.holes)
			}
		})
	}
}

func TestTombstoneIsRemovedDuringTheFirstCopy(t *testing.T) {
	for name, tt := range map[string]struct {
		clean int64 // when the copy begins
		want  string
	}{
		"its key had a value":         {0, "0-4 [bd]"},
		"its key had no other record": {3, "0-4 [abd]"},
	} {
		withCluster(t, name, func(_ *testing.T, c *fakeCluster) {
			c.set("cleanup.policy", "compact")
			c.compaction.Clean = tt.clean
			c.once("Fetch", func() {
				c.once("Fetch", func() { c.compaction.Erased = 3; c.rewrite(0, "_b_d") })
			})
			c.backUp()
			c.wantPoint(tt.want)
		})
	}
}

// Between two fetches, the tombstone of "a" is removed, and no leader that was asked before can say so.
func TestHoleUnderANewWitness(t *testing.T) {
	for name, tt := range map[string]struct {
		policy string
		change func(*fakeCluster)
		want   string
	}{
		"another leader":               {"compact", func(c *fakeCluster) { c.epoch++ }, "0-4 [bd]"},
		"the broker has restarted":     {"compact", func(c *fakeCluster) { c.compaction.Opened++ }, "0-4 [bd]"},
		"compacted only since the run": {"delete", func(c *fakeCluster) { c.compaction.Erased = 3 }, "0-4 [bd]"},
	} {
		withCluster(t, name, func(_ *testing.T, c *fakeCluster) {
			c.set("cleanup.policy", tt.policy)
			c.once("Fetch", func() {
				c.once("Fetch", func() { c.rewrite(0, "_b_d"); tt.change(c) })
			})
			c.backUp()
			c.wantPoint(tt.want)
		})
	}
	withCluster(t, "without end", func(t *testing.T, c *fakeCluster) {
		c.set("cleanup.policy", "compact")
		c.rewrite(0, "ab_d")
		c.hooks["Fetch"] = func() int16 { c.compaction.Opened++; return 0 }
		_, err := c.run()
		wantError(t, err, errNewWitness.Error())
		delete(c.hooks, "Fetch")
		c.backUp()
		c.wantPoint("0-4 [abd]")
	})
}

func TestChainStaysNearTheLiveSize(t *testing.T) {
	withCluster(t, "30 rewrites of all keys", func(t *testing.T, c *fakeCluster) {
		c.set("cleanup.policy", "compact")
		var copied, live int64
		for range 30 {
			time.Sleep(time.Hour)
			b := batchOf(c.end, strings.Repeat("v", 20_000))
			c.log, c.end, live = []record.Batch{b}, b.LastOffset()+1, int64(len(b))
			result := c.backUp()
			if copied += result.Copied; result.Bytes > 2*live+bloatSlack {
				t.Fatalf("the point has %d bytes, and the log %d", result.Bytes, live)
			}
		}
		if copied > 2*30*live {
			t.Errorf("copied %d bytes, of which %d were new", copied, 30*live)
		}
	})
}

func TestHolesStayFew(t *testing.T) {
	var h repository.History
	for _, hole := range [][2]int64{{1, 5}, {2, 5}, {4, 6}, {10, 12}, {20, 22}, {30, 32}} {
		h.AddHole(repository.Hole{First: hole[0], End: hole[1]})
	}
	before := h
	h.AddHole(repository.Hole{First: 40, End: 42})
	if got := fmt.Sprint(before.Holes, h.Holes); got != "[{1 6} {10 12} {20 22} {30 32}] [{1 12} {20 22} {30 32} {40 42}]" {
		t.Errorf("got %s", got)
	}
}
