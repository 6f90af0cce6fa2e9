package view

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/core/view/failure"
)

// GroupSummary is a group in a list.
type GroupSummary struct {
	Group       string `json:"group"`
	State       string `json:"state"`
	Protocol    string `json:"protocol"`
	Coordinator int32  `json:"coordinator"`
	Lag         *int64 `json:"lag"` // nil if it is unknown
}

// GroupOffset is a group's progress in one partition. Unknown offsets are -1.
type GroupOffset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Committed int64  `json:"committed"`
	End       int64  `json:"end"`
	Lag       int64  `json:"lag"`
	Member    string `json:"member,omitempty"`
	Host      string `json:"host,omitempty"`
}

// Group is a group with its progress in each partition.
type Group struct {
	Group       string        `json:"group"`
	State       string        `json:"state"`
	Protocol    string        `json:"protocol"`
	Coordinator int32         `json:"coordinator"`
	Members     int           `json:"members"`
	Offsets     []GroupOffset `json:"offsets"`
}

// DescribeGroup describes a group of either protocol.
func DescribeGroup(ctx context.Context, adm *kadm.Client, name string) (Group, error) {
	lags, err := adm.Lag(ctx, name)
	if err != nil {
		return Group{}, failure.Explain(err, "")
	}
	l, ok := lags[name]
	if ok && l.State == "Dead" { // DescribeGroups also reports broker-assigned groups as dead
		if d, err := describeConsumers(ctx, adm, name, l.Lag); err == nil {
			return d, nil
		} else if !errors.Is(err, kerr.GroupIDNotFound) && !errors.Is(err, kerr.UnsupportedVersion) {
			return Group{}, failure.Of("group "+name, err)
		}
	}
	if err := l.Error(); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return Group{}, failure.Of("group "+name, err)
	} else if err != nil || !ok || l.State == "Dead" { // Kafka's state for a group that does not exist
		return Group{}, fmt.Errorf("there is no group %q", name)
	}
	d := Group{
		Group: name, State: l.State, Protocol: l.Protocol, Coordinator: l.Coordinator.NodeID,
		Members: len(l.Members), Offsets: []GroupOffset{},
	}
	for _, m := range l.Lag.Sorted() {
		row := GroupOffset{Topic: m.Topic, Partition: m.Partition, Committed: m.Commit.At, End: m.End.Offset, Lag: m.Lag}
		if m.Member != nil {
			row.Member, row.Host = m.Member.MemberID, m.Member.ClientHost
		}
		d.Offsets = append(d.Offsets, row)
	}
	return d, nil
}

// describeConsumers describes a group whose partitions the broker assigns (group.protocol=consumer). lag covers the
// partitions with a committed offset.
func describeConsumers(ctx context.Context, adm *kadm.Client, name string, lag kadm.GroupLag) (Group, error) {
	groups, err := adm.DescribeConsumerGroups(ctx, name)
	if err != nil {
		return Group{}, err
	}
	g := groups[name]
	if g.Err != nil {
		return Group{}, g.Err
	}
	d := Group{Group: name, State: g.State, Protocol: g.AssignorName, Coordinator: g.Coordinator.NodeID, Members: len(g.Members), Offsets: []GroupOffset{}}
	assigned := g.AssignedPartitions()
	ranges, err := ListRanges(ctx, adm, assigned.Topics())
	if err != nil {
		return d, err
	}
	for _, m := range g.Members {
		for _, t := range m.Assignment.Sorted() {
			for _, p := range t.Partitions {
				row := GroupOffset{Topic: t.Topic, Partition: p, Committed: -1, Member: m.MemberID, Host: m.ClientHost}
				row.End, row.Lag = -1, -1
				if start, end, err := ranges.Of(PartitionID{t.Topic, p}); err == nil {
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
			d.Offsets = append(d.Offsets, GroupOffset{Topic: c.Topic, Partition: c.Partition, Committed: c.Commit.At, End: c.End.Offset, Lag: c.Lag})
		}
	}
	slices.SortFunc(d.Offsets, func(a, b GroupOffset) int {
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
