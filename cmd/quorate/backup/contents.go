package backup

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/ops/backup/repository"
)

func printContents(w io.Writer, c repository.Contents) error {
	err := output.Line(w, "point %s of cluster %s, from %s", c.ID, c.Cluster, c.Time.Format(time.RFC3339))
	table := func(rows [][]any, header ...string) {
		if len(rows) > 0 {
			fmt.Fprintln(w)
			err = cmp.Or(err, output.Table(w, header, rows))
		}
	}
	var topics, settings, offsets, gaps [][]any
	addSettings := func(owner string, all map[string]string) {
		for _, name := range slices.Sorted(maps.Keys(all)) {
			settings = append(settings, []any{owner, name, all[name]})
		}
	}
	addSettings("(all brokers)", c.Settings)
	ranges := map[string][]repository.Range{}
	for _, t := range c.Topics {
		topics, ranges[t.Name] = append(topics, []any{t.Name, len(t.Ranges), t.Replicas, t.Offsets, humanize.Bytes(t.Bytes)}), t.Ranges
		addSettings(t.Name, t.Settings)
	}
	for _, o := range c.Offsets {
		offsets = append(offsets, []any{o.Group, o.Topic, o.Partition, o.Offset, ranges[o.Topic][o.Partition].End})
	}
	for _, g := range c.Gaps {
		gaps = append(gaps, []any{g})
	}
	table(topics, "topic", "partitions", "replicas", "offsets", "size")
	table(settings, "of", "setting", "value")
	table(offsets, "group", "topic", "partition", "offset", "end")
	table(gaps, "gap")
	return err
}
