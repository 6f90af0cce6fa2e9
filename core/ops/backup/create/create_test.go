package create

import (
	"fmt"
	"maps"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol/adminrpc/backups"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
	"github.com/quorate/quorate/test/must"
)

const hold, release = string(backups.Hold), string(backups.Release)

// interrupt runs a backup that fails after the bulk copy.
func (c *fakeCluster) interrupt() {
	c.hooks[hold] = func() int16 { return kerr.ClusterAuthorizationFailed.Code }
	_, err := c.run()
	wantError(c.t, err, "CLUSTER_AUTHORIZATION_FAILED")
	delete(c.hooks, hold)
}

func (c *fakeCluster) recreate(id metadata.UUID, birth int64) {
	c.apply(metadata.RemoveTopicRecord{ID: ordersID})
	c.addTopic("orders", id, birth)
}

// lagUntilFetch keeps the last stable offset below the end of the copy, until the next fetch.
func (c *fakeCluster) lagUntilFetch() {
	c.openAt = 3
	c.once("Fetch", func() { c.openAt = -1 })
}

func (c *fakeCluster) damage(folder string) {
	must.NoError(c.t, c.store.Put(c.t.Context(), c.store.Objects(folder)[0].Name, strings.NewReader("damaged")))
}

func TestSecondPoint(t *testing.T) {
	for _, tt := range []struct {
		name                 string
		change               func(*fakeCluster) // after a point with "abcd", and the writing of "ef"
		want, warning, fault string
	}{
		{"new records", func(*fakeCluster) {}, "0-6 [abcd ef]", "", ""},
		{"no new records", func(c *fakeCluster) { c.rewrite(4, "") }, "0-4 [abcd]", "", ""},
		{"a full copy", func(c *fakeCluster) { c.opts.Full = true }, "0-6 [abcdef]", "", ""},
		{"a lagging last stable offset", func(c *fakeCluster) { c.rewrite(4, ""); c.lagUntilFetch() }, "0-4 [abcd]", "", ""},
		{"a new leader", func(c *fakeCluster) { c.epoch++; c.rewrite(4, "ef") }, "0-6 [abcd ef]", "", ""},

		{"some copied records expire", func(c *fakeCluster) { c.start = 3 }, "3-6 [d ef]", "", ""},
		{"all copied records expire", func(c *fakeCluster) { c.start = 4 }, "4-6 [ef]", "", ""},
		{"an uncopied record expires", func(c *fakeCluster) { c.start = 5 }, "5-6 [f] gap 4-4", "", ""},
		{"records expire that only an incomplete point has", func(c *fakeCluster) { c.interrupt(); c.start = 6; c.epoch++ }, "4-6 [ef]", "", ""},
		{"an incomplete point is overtaken", func(c *fakeCluster) { c.interrupt(); c.write("gh"); c.start = 7 }, "7-8 [h] gap 4-6", "", ""},

		{"a shorter log", func(c *fakeCluster) { c.rewrite(3, "") }, "0-3 [abc]", "ends at offset 3, and its copy at 4", ""},
		{"a shorter epoch", func(c *fakeCluster) { c.epoch++; c.rewrite(2, "xd") }, "0-4 [abxd]", "offset 3 is no longer from leader epoch 0", ""},
		{"another last record", func(c *fakeCluster) { c.rewrite(3, "xy") }, "0-5 [abcxy]", "offset 3 has another record", ""},
		{"another last record at the log start", func(c *fakeCluster) { c.rewrite(3, "x"); c.start = 3 }, "3-4 [x]", "another record", ""},
		{"a missing last record", func(c *fakeCluster) { c.rewrite(3, "_e") }, "0-5 [abce]", "another record", ""},
		{"a compacted last record", func(c *fakeCluster) { c.set("cleanup.policy", "compact"); c.rewrite(3, "_e") }, "0-5 [abcd e]", "", ""},
		{"an earlier log start", func(c *fakeCluster) { c.start = 2; c.backUp(); c.start = 1 }, "1-6 [bcdef]", "starts at offset 1 again", ""},
		{"another birth", func(c *fakeCluster) { c.recreate(ordersID, 9) }, "0-6 [abcdef]", "created again", ""},

		{"another topic id", func(c *fakeCluster) { c.recreate(metadata.UUID{9}, 0) }, "0-6 [abcdef]", "", ""},
		{"a new topic has lost records", func(c *fakeCluster) { c.recreate(metadata.UUID{9}, 0); c.start = 2 }, "2-6 [cdef] gap 0-1", "", ""},

		{"a damaged chunk", func(c *fakeCluster) { c.damage("chunks/") }, "0-6 [abcdef]", "", ".chunk is damaged"},
		{"a damaged earlier chunk", func(c *fakeCluster) { c.backUp(); c.damage("chunks/") }, "0-6 [abcdef]", "", ".chunk is damaged"},
		{"a damaged point", func(c *fakeCluster) { c.damage("points/") }, "0-6 [abcdef]", "", ".point is damaged"},
	} {
		withCluster(t, tt.name, func(t *testing.T, c *fakeCluster) {
			c.backUp()
			c.write("ef")
			tt.change(c)
			result := c.backUp()
			c.wantPoint(tt.want)
			wantLine(t, result.Warnings, tt.warning)
			wantLine(t, result.Faults, tt.fault)
		})
	}
}

func TestCompactedChainIsRenewed(t *testing.T) {
	const continued, renewed = "0-5 [abcd e]", "0-5 [bcde]"
	for name, tt := range map[string]struct {
		first, second string // cleanup.policy at each point
		life, pause   time.Duration
		want          string
	}{
		"tombstones still exist":      {"compact", "compact", time.Hour, time.Hour - 1, continued},
		"tombstones may have expired": {"compact", "compact", time.Hour, time.Hour, renewed},
		"compacted only before":       {"compact", "delete", time.Hour, time.Hour, renewed},
		"compacted only now":          {"delete", "compact", time.Hour, time.Hour, renewed},
		"a young chain":               {"compact", "compact", 2 * maxCompactedAge, maxCompactedAge - 1, continued},
		"an old chain":                {"compact", "compact", 2 * maxCompactedAge, maxCompactedAge, renewed},
	} {
		withCluster(t, name, func(_ *testing.T, c *fakeCluster) {
			c.set("delete.retention.ms", fmt.Sprint(tt.life.Milliseconds()))
			c.set("cleanup.policy", tt.first)
			c.backUp()
			time.Sleep(tt.pause)
			c.set("cleanup.policy", tt.second)
			c.rewrite(0, "_bcde")
			c.backUp()
			c.wantPoint(tt.want)
		})
	}
}

func TestChangesDuringARun(t *testing.T) {
	for _, tt := range []struct {
		name, before string // a request or a call
		change       func(*fakeCluster)
		want         string
	}{
		{"records expire before the first point", "Metadata", func(c *fakeCluster) { c.start = 2 }, "2-4 [cd]"},
		{"retention overtakes the copy", "Fetch", func(c *fakeCluster) { c.start = 2; c.write("e") }, "2-5 [cd e] gap 0-1"},
		{"a new leader during the copy", "Fetch", func(c *fakeCluster) { c.epoch++; c.write("e") }, "0-5 [abcde]"},
		{"copied records expire", hold, func(c *fakeCluster) { c.start = 4; c.epoch++ }, "0-4 [abcd]"},
		{"records before the cut", hold, func(c *fakeCluster) { c.write("e") }, "0-5 [abcd e]"},
		{"records after the cut", release, func(c *fakeCluster) { c.write("e") }, "0-4 [abcd]"},
		{"a truncation before the cut", hold, func(c *fakeCluster) { c.rewrite(3, "") }, "0-3 [abc]"},
		{"a new leader voids the cut", release, func(c *fakeCluster) { c.epoch++; c.write("e") }, "0-5 [abcd e]"},
		{"a new topic voids the cut", release, func(c *fakeCluster) { c.addTopic("new", metadata.UUID{9}, 0); c.write("e") }, "0-5 [abcd e]"},
		{"an unreachable broker without replicas", "Fetch", func(c *fakeCluster) { c.apply(metadata.RegisterBrokerRecord{ID: 2, Epoch: 2}) }, "0-4 [abcd]"},
	} {
		withCluster(t, tt.name, func(t *testing.T, c *fakeCluster) {
			c.once(tt.before, func() { tt.change(c) })
			if result := c.backUp(); !result.First || !result.Complete || result.Groups != 1 {
				t.Errorf("got %+v", result)
			}
			c.wantPoint(tt.want)
		})
	}
}

func TestFailedRunLeavesAnIncompletePoint(t *testing.T) {
	for name, tt := range map[string]struct {
		atHold     func(*fakeCluster) // at every cut
		release    int16
		want, fail string
	}{
		"holds time out": {release: kerr.RequestTimedOut.Code, want: "0-4 [abcd]", fail: "10 holds took too long"},
		"a transaction stays open": {
			atHold: func(c *fakeCluster) { c.openAt = 4; c.write("e") },
			want:   "0-4 [abcd]", fail: "a transaction is open at offset 4",
		},
		"the broker withholds records": {
			atHold: func(c *fakeCluster) { c.write("e"); c.end++ },
			want:   "0-5 [abcd e]", fail: "sends nothing from offset 5",
		},
		"compaction overtakes every cut": {
			atHold: func(c *fakeCluster) { c.write("_e") },
			want:   "0-22 [abcd e e e e e e e e e]", fail: "after 10 attempts: copy orders-0: " + errCompacted.Error(),
		},
	} {
		withCluster(t, name, func(t *testing.T, c *fakeCluster) {
			c.set("cleanup.policy", "compact")
			c.hooks[release] = func() int16 { return tt.release }
			if tt.atHold != nil {
				c.hooks[hold] = func() int16 { tt.atHold(c); return 0 }
			}
			_, err := c.run()
			wantError(t, err, tt.fail)
			if c.wantPoint(tt.want); c.newestPoint().Complete {
				t.Error("the point is complete")
			}
		})
	}
}

func TestTransactionsAtTheCut(t *testing.T) {
	for name, tt := range map[string]struct {
		first int64
		open  map[int64]int64
		next  string // the following point, after all records have expired
	}{
		"open before the end": {4, map[int64]int64{producer: 4}, "4-5 [e]"},
		"begun at the end":    {5, nil, "5-5 []"},
	} {
		withCluster(t, name, func(t *testing.T, c *fakeCluster) {
			c.once(hold, func() { c.openAt = tt.first; c.write("e") })
			c.once(release, func() { c.openAt = -1 })
			c.backUp()
			if got := c.newestPoint().Topics[0].Partitions[0].Open; !maps.Equal(got, tt.open) {
				t.Errorf("the open transactions are %v, want %v", got, tt.open)
			}
			c.start = 5
			c.backUp()
			c.wantPoint(tt.next)
		})
	}
}

func TestTopicsOfAPoint(t *testing.T) {
	restoring := metadata.MirrorTopicRecord{TopicID: ordersID, Source: metadata.RestoreSource, Settings: []string{"origin"}}
	for _, tt := range []struct {
		name              string
		change            func(*fakeCluster)
		topics            int
		excluded, warning string
	}{
		{"all but the internal ones", func(*fakeCluster) {}, 1, "", ""},
		{"an excluded topic", func(c *fakeCluster) { c.opts.Exclude = mirrors.Patterns{regexp.MustCompile("orders")} }, 0, "orders", ""},
		{"an unfinished restore", func(c *fakeCluster) {
			c.apply(metadata.MirrorRecord{Source: metadata.RestoreSource}, restoring)
		}, 0, "", "its restore is not finished"},
		{"deleted during the copy", func(c *fakeCluster) {
			c.once("Fetch", func() { c.epoch++; c.apply(metadata.RemoveTopicRecord{ID: ordersID}) })
		}, 0, "", ""},
	} {
		withCluster(t, tt.name, func(t *testing.T, c *fakeCluster) {
			tt.change(c)
			result := c.backUp()
			if result.Topics != tt.topics || result.Groups != tt.topics {
				t.Errorf("got %+v, want %d topics and groups", result, tt.topics)
			}
			wantLine(t, result.Excluded, tt.excluded)
			wantLine(t, result.Warnings, tt.warning)
		})
	}
}

func TestSlowBroker(t *testing.T) {
	for name, tt := range map[string]struct {
		failEvery  int // of the fetches, which take 12 s each
		want, fail string
	}{
		"chunks end in time":            {failEvery: 100, want: "0-4 [a b c d]"},
		"progress restarts the timeout": {failEvery: 2, want: "0-4 [a b c d]"},
		"no progress":                   {failEvery: 1, fail: "no progress for 20s"},
	} {
		withCluster(t, name, func(t *testing.T, c *fakeCluster) {
			fetches := 0
			c.hooks["Fetch"] = func() int16 {
				time.Sleep(12 * time.Second)
				if fetches++; fetches%tt.failEvery == 0 && fetches < 10 {
					return kerr.NotLeaderForPartition.Code
				}
				return 0
			}
			_, err := c.run()
			if wantError(t, err, tt.fail); err == nil {
				c.wantPoint(tt.want)
			}
		})
	}
}
