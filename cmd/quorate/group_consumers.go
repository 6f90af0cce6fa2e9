package main

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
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
	ranges, err := listRanges(ctx, adm, assigned.Topics())
	if err != nil {
		return d, err
	}
	for _, m := range g.Members {
		for _, t := range m.Assignment.Sorted() {
			for _, p := range t.Partitions {
				row := groupOffsetRow{Topic: t.Topic, Partition: p, Committed: -1, Member: m.MemberID, Host: m.ClientHost}
				row.End, row.Lag = -1, -1
				if start, end, err := ranges.of(partitionID{t.Topic, p}); err == nil {
					row.End, row.Lag = end, end-start
				}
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

// groupAssignment is the number of a group's members and the partitions that they hold.
type groupAssignment struct {
	members    int
	partitions kadm.TopicsSet
}

// describeAssignments describes groups of either protocol. It leaves out those that do not exist.
func describeAssignments(ctx context.Context, adm *kadm.Client, groups []string) (map[string]groupAssignment, error) {
	if len(groups) == 0 {
		return nil, nil // kadm would describe every group
	}
	classic, err := adm.DescribeGroups(ctx, groups...)
	if err != nil {
		return nil, err
	}
	found := map[string]groupAssignment{}
	var others []string
	for name, g := range classic {
		switch {
		case g.State == "Dead" || errors.Is(g.Err, kerr.GroupIDNotFound):
			others = append(others, name)
		case g.Err != nil:
			return nil, g.Err
		default:
			found[name] = groupAssignment{len(g.Members), g.AssignedPartitions()}
		}
	}
	if len(others) == 0 {
		return found, nil
	}
	// A failure here means that the cluster lacks this protocol, or that the user may not describe a group's topics.
	consumers, _ := adm.DescribeConsumerGroups(ctx, others...)
	for name, g := range consumers {
		if g.Err == nil {
			found[name] = groupAssignment{len(g.Members), g.AssignedPartitions()}
		}
	}
	return found, nil
}
