package restore

import (
	"regexp"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/ops/backup/repository"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/adminrpc/backups"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
	"github.com/quorate/quorate/test/must"
)

func pattern(text string) mirrors.Patterns { return mirrors.Patterns{regexp.MustCompile(text)} }

func TestRestoredRecords(t *testing.T) {
	for name, tt := range map[string]struct {
		saved  string
		start  int64
		open   map[int64]int64
		until  time.Time
		want   string
		chunks int64 // that count towards the size
	}{
		"all":                          {saved: "ab CD ef", want: "0-6 abCDef", chunks: 3},
		"none":                         {want: "0-0 "},
		"a start inside a batch":       {saved: "ab cd ef", start: 3, want: "3-6 def", chunks: 2},
		"all have expired":             {saved: "ab", start: 2, want: "2-2 "},
		"an open transaction":          {saved: "AB CD ef GH", open: map[int64]int64{producer: 2}, want: "0-8 ABef", chunks: 4},
		"until the middle of a batch":  {saved: "ab cd ef", until: writtenAt(2), want: "0-3 abc", chunks: 2},
		"until the end of a batch":     {saved: "ab cd ef", until: writtenAt(3), want: "0-4 abcd", chunks: 2},
		"until before the first":       {saved: "ab", until: writtenAt(-1), want: "0-0 "},
		"until after the last":         {saved: "ab", until: writtenAt(9), want: "0-2 ab", chunks: 1},
		"until a transaction was open": {saved: "ab CD ef", open: map[int64]int64{producer: 2}, until: writtenAt(1), want: "0-4 ab", chunks: 2},
	} {
		withCluster(t, name, func(t *testing.T, c *fakeCluster) {
			point := c.newPoint(tt.saved)
			saved := &point.Topics[0].Partitions[0]
			saved.Start, saved.Open, c.opts.Until = tt.start, tt.open, tt.until
			c.save(point)
			result, err := c.run()
			must.NoError(t, err)
			c.wantTopic("orders " + tt.want + " []")
			if got := result.Topics[0]; got.Offsets != c.end-c.start || got.Bytes != tt.chunks*saved.Head.DataBytes {
				t.Errorf("reported %d offsets in %d bytes", got.Offsets, got.Bytes)
			}
		})
	}
}

func TestRefusalsAndFailures(t *testing.T) {
	const whole, commit = "orders 0-4 abcd [1]", string(backups.Commit)
	taken := topicRecords("orders", metadata.UUID{9})
	for _, tt := range []struct {
		name       string
		prepare    func(*fakeCluster)
		want, fail string
	}{
		{"no obstacle", func(*fakeCluster) {}, whole, ""},
		{"a dry run", func(c *fakeCluster) { c.opts.DryRun = true }, "", ""},
		{"a taken name", func(c *fakeCluster) { c.apply(taken...) }, "", "overwrites nothing; restore it under another name"},
		{"a taken name among all", func(c *fakeCluster) { c.apply(taken...); c.opts.Topics = nil }, "", "overwrites nothing; leave it out"},
		{"an excluded name", func(c *fakeCluster) { c.apply(taken...); c.opts = Options{Exclude: pattern("orders")} }, "", ""},
		{"another name", func(c *fakeCluster) { c.apply(taken...); c.opts.As = "old" }, "old 0-4 abcd []", ""},
		{"a missing chunk", func(c *fakeCluster) { c.store.Delete(c.t.Context(), c.store.Objects("chunks/")[0].Name) }, "", "is missing"},
		{"the controller refuses", func(c *fakeCluster) {
			c.hooks[string(backups.Apply)] = func() int16 { return kerr.InvalidConfig.Code }
		}, "", "nothing was changed: INVALID_CONFIG"},
		{"a full disk", func(c *fakeCluster) { c.space = adminrpc.Space{Dir: "/data"} }, "", "make room"},
		{"expired records", func(c *fakeCluster) { c.opts.Settings = settingsOf("retention.ms=99") }, "", "would delete restored records"},
		{"a running group", func(c *fakeCluster) { c.activeGroup = "billing" }, "", "have members"},
		{"another running group", func(c *fakeCluster) { c.activeGroup = "other" }, whole, ""},
		{"a skipped group", func(c *fakeCluster) { c.activeGroup, c.opts.SkipGroups = "billing", pattern("billing") }, "orders 0-4 abcd []", ""},

		{"a group starts meanwhile", func(c *fakeCluster) { c.movedGroups = []string{"billing"} }, "orders 0-4 abcd [] read-only", "begun to consume"},
		{"a batch arrives late", func(c *fakeCluster) { c.failProduce(kerr.InvalidRecord) }, whole, ""},
		{"a refused batch", func(c *fakeCluster) { c.failProduce(kerr.PolicyViolation) }, "orders 0-2 ab [] read-only", "the broker's reason"},
		{"the last step must be repeated", func(c *fakeCluster) {
			c.hooks[commit] = func() int16 {
				c.hooks[string(backups.Apply)] = func() int16 { return kerr.NotController.Code }
				return 0
			}
		}, whole, ""},
		{"the leader loses a record", func(c *fakeCluster) {
			c.hooks[commit] = func() int16 { c.letters, c.end = "abc", 3; return 0 }
		}, "orders 0-3 abc [1] read-only", "lost the restored records from offset 3"},
		{"retention is lowered meanwhile", func(c *fakeCluster) {
			c.hooks[commit] = func() int16 { c.apply(topicSetting("orders", "retention.ms", "1")); return 0 }
		}, whole + " read-only", "would delete restored records"},
	} {
		withCluster(t, tt.name, func(t *testing.T, c *fakeCluster) {
			point := c.newPoint("ab cd")
			point.Offsets = []repository.Offset{{Group: "billing", Topic: "orders", Offset: 1}}
			c.save(point)
			c.opts.Topics = []string{"orders"}
			tt.prepare(c)
			_, err := c.run()
			wantError(t, err, tt.fail)
			c.wantTopic(tt.want)
		})
	}
}

func (c *fakeCluster) failProduce(err *kerr.Error) {
	c.hooks["Produce"] = func() int16 { return err.Code }
}

func TestRepeatedRestore(t *testing.T) {
	const whole, half = "orders 0-4 abcd []", "orders 0-2 ab [] read-only"
	addPoint := func(c *fakeCluster) { c.save(c.newPoint("vw xy z")) }
	for _, tt := range []struct {
		name, first         string // what the first run leaves
		change              func(*fakeCluster)
		want, warning, fail string
	}{
		{"unfinished", half, func(*fakeCluster) {}, whole, "continuing", ""},
		{"unfinished, with a newer point", half, addPoint, whole, "continuing", ""},
		{"unfinished, with other flags", half, func(c *fakeCluster) { c.opts.Until = writtenAt(2) }, half, "", "repeat that one with --point 00000001-20000101T000000Z, or"},
		{"finished", whole, func(*fakeCluster) {}, whole, "", ""},
		{"finished, with a newer point", whole, addPoint, whole, "", "overwrites nothing"},
		{"finished, with other settings", whole, func(c *fakeCluster) { c.opts.Settings = settingsOf("retention.bytes=5") }, whole, "keeps retention.bytes=-1", ""},
		{"finished, and records were deleted", whole, func(c *fakeCluster) { c.start = 1 }, "orders 1-4 abcd []", "", "overwrites nothing"},
		{"finished, and records may expire", whole, func(c *fakeCluster) { c.start, c.opts.AcceptExpiry = 1, true }, "orders 1-4 abcd []", "", ""},
	} {
		withCluster(t, tt.name, func(t *testing.T, c *fakeCluster) {
			c.save(c.newPoint("ab cd"))
			if tt.first == half {
				c.failProduce(kerr.PolicyViolation)
			}
			c.run()
			c.wantTopic(tt.first)
			tt.change(c)
			result, err := c.run()
			wantError(t, err, tt.fail)
			wantLine(t, result.Warnings, tt.warning)
			c.wantTopic(tt.want)
		})
	}
}
