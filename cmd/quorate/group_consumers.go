package main

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
)

// describeConsumers describes a group whose partitions the broker assigns (group.protocol=consumer). lag covers the
// partitions with a committed offset.
func describeConsumers(ctx context.Context, adm *kadm.Client, name string, lag kadm.GroupLag) (groupDescription, error) {
	groups, err := adm.DescribeConsumerGroups(ctx, name)
	if err != nil {
		return groupDescription{}, err
	}
	g := groups[name]
	if g.Err != nil {
		return groupDescription{}, g.Err
	}
	d := groupDescription{Group: name, State: g.State, Protocol: g.AssignorName, Coordinator: g.Coordinator.NodeID, Members: len(g.Members), Offsets: []groupOffsetRow{}}
	assigned := g.AssignedPartitions()
	starts, err := adm.ListStartOffsets(ctx, assigned.Topics()...)
	if err != nil {
		return d, err
	}
	ends, err := adm.ListEndOffsets(ctx, assigned.Topics()...)
	if err != nil {
		return d, err
	}
	for _, m := range g.Members {
		for _, t := range m.Assignment.Sorted() {
			for _, p := range t.Partitions {
				row := groupOffsetRow{Topic: t.Topic, Partition: p, Committed: -1, Member: m.MemberID, Host: m.ClientHost}
				start, _ := starts.Lookup(t.Topic, p)
				end, _ := ends.Lookup(t.Topic, p)
				row.End, row.Lag = end.Offset, end.Offset-start.Offset
				if c, ok := lag.Lookup(t.Topic, p); ok && c.Commit.At >= 0 {
					row.Committed, row.End, row.Lag = c.Commit.At, c.End.Offset, c.Lag
				}
				d.Offsets = append(d.Offsets, row)
			}
		}
	}
	for _, c := range lag.Sorted() {
		if !assigned.Lookup(c.Topic, c.Partition) {
			d.Offsets = append(d.Offsets, groupOffsetRow{Topic: c.Topic, Partition: c.Partition, Committed: c.Commit.At, End: c.End.Offset, Lag: c.Lag})
		}
	}
	slices.SortFunc(d.Offsets, func(a, b groupOffsetRow) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return d, nil
}
