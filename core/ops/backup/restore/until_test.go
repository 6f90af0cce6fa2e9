package restore

import (
	"testing"

	"github.com/quorate/quorate/core/ops/backup/repository"
)

// The records a to f have the times 0 to 5. The first point has two of them, and the second all. The restore ends after d.
func TestUntil(t *testing.T) {
	const rewound, fromStart = "from point 00000001", "start at the beginning"
	part := func(p *repository.Point) *repository.Partition { return &p.Topics[0].Partitions[0] }
	hole := func(first, end int64) func(_, _ *repository.Point) {
		return func(_, p *repository.Point) { part(p).History.Holes = []repository.Hole{{First: first, End: end}} }
	}
	for name, tt := range map[string]struct {
		change              func(first, second *repository.Point)
		want, warning, fail string
	}{
		"the group catches up later":     {func(_, _ *repository.Point) {}, "0-4 abcd [1]", rewound, ""},
		"the group is reset later":       {func(_, p *repository.Point) { p.Offsets[0].Offset = 0 }, "0-4 abcd [0]", rewound, ""},
		"the group is deleted later":     {func(_, p *repository.Point) { p.Offsets = nil }, "0-4 abcd [1]", rewound, ""},
		"the group begins later":         {func(p, _ *repository.Point) { p.Offsets = nil }, "0-4 abcd [0]", rewound, ""},
		"the offsets were read later":    {func(p, _ *repository.Point) { p.Ended = writtenAt(4) }, "0-4 abcd [0]", fromStart, ""},
		"the point has later timestamps": {func(p, q *repository.Point) { part(p).Chain = part(q).Chain }, "0-4 abcd [0]", fromStart, ""},
		"the point has another topic": {func(p, _ *repository.Point) {
			p.Topics[0].ID, *part(p) = "0000000000000000000000000000000f", repository.Partition{}
		}, "0-4 abcd [0]", rewound, ""},
		"what the group read is deleted":   {func(_, p *repository.Point) { part(p).Start = 1 }, "1-4 bcd [1]", rewound, ""},
		"what it had to read is deleted":   {func(_, p *repository.Point) { part(p).Start = 2 }, "", "", "group billing may not have read offsets 1 to 1"},
		"what it never read is deleted":    {func(_, p *repository.Point) { part(p).Start, p.Offsets[0].Offset = 2, 1 }, "2-4 cd [2]", rewound, ""},
		"compaction spans the end":         {hole(3, 5), "", "", "deleted ones return\nrestore --point 00000001"},
		"compaction begins at the end":     {hole(4, 6), "0-4 abcd [1]", rewound, ""},
		"compaction ends at the end":       {hole(0, 4), "0-4 abcd [1]", rewound, ""},
		"compaction by an earlier version": {func(_, p *repository.Point) { p.Topics[0].Settings = settingsOf("cleanup.policy=compact") }, "", "", "could have a wrong value\nrestore --point 00000001"},
	} {
		withCluster(t, name, func(t *testing.T, c *fakeCluster) {
			first, second := c.newPoint("ab"), c.newPoint("ab cd ef")
			first.Time, first.Offsets = writtenAt(1), []repository.Offset{{Group: "billing", Topic: "orders", Offset: 1}}
			second.Time, second.Offsets = writtenAt(5), []repository.Offset{{Group: "billing", Topic: "orders", Offset: 6}}
			tt.change(first, second)
			c.save(first)
			c.save(second)
			c.opts.Until = writtenAt(3)
			result, err := c.runAsPlanned()
			if wantError(t, err, tt.fail); err == nil {
				c.wantTopic("orders " + tt.want)
				wantLine(t, result.Warnings, tt.warning)
			} else {
				c.wantTopic("")
			}
		})
	}
}
