package adminclient

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/core/adminclient/clienterror"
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
	Committed int64  `json:"committed"` // in a share group, the start offset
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
	// Kind is classic, consumer or share.
	Kind string `json:"kind"`
	// ShareMembers takes the place of the member in each of the Offsets.
	ShareMembers []ShareMember `json:"share_members,omitempty"`
}

// IsShare reports whether the group is a share group.
func (d Group) IsShare() bool { return d.Kind == shareProtocol }

// DescribeGroup describes a group of any kind.
func DescribeGroup(ctx context.Context, client *kgo.Client, name string) (Group, error) {
	adm := kadm.NewClient(client)
	m, err := DescribeMembers(ctx, adm, name)
	if err != nil {
		return Group{}, err
	}
	d := Group{Group: name, State: m.State, Protocol: m.Assignor, Coordinator: m.Coordinator, Members: len(m.Members), Offsets: []GroupOffset{}, Kind: m.Protocol}
	p, err := GroupRef{name, m.IsShare()}.progress(ctx, adm)
	if err != nil {
		return d, err
	}
	holders := map[PartitionID]Member{}
	for _, member := range m.Members {
		p.addTopics(member.Assigned)
		if m.IsShare() {
			d.ShareMembers = append(d.ShareMembers, newShareMember(member))
			continue
		}
		member.Assigned.Each(func(topic string, partition int32) { holders[PartitionID{topic, partition}] = member })
	}
	logs, err := listLogs(ctx, client, map[string]groupProgress{name: p})
	for _, topic := range slices.Sorted(maps.Keys(logs)) {
		for i, log := range logs[topic] {
			id := PartitionID{topic, int32(i)}
			row := GroupOffset{topic, id.Partition, p.offset(id), log.End, -1, holders[id].ID, holders[id].Host}
			if l := p.lagIn(id, log); l.Exact() {
				row.Lag = l.Records
			}
			d.Offsets = append(d.Offsets, row)
		}
	}
	return d, err
}

// describeAssignments returns the partitions that the members of consumer groups hold, in either protocol. It leaves out
// groups that do not exist.
func describeAssignments(ctx context.Context, adm *kadm.Client, groups []string) (map[string]kadm.TopicsSet, error) {
	if len(groups) == 0 {
		return nil, nil // kadm would describe every group
	}
	classic, err := adm.DescribeGroups(ctx, groups...)
	if err != nil {
		return nil, err
	}
	found := map[string]kadm.TopicsSet{}
	var others []string
	for name, g := range classic {
		switch {
		case g.State == "Dead" || errors.Is(g.Err, kerr.GroupIDNotFound):
			others = append(others, name)
		case g.Err != nil:
			return nil, clienterror.WithMessage(g.Err, g.ErrMessage)
		default:
			found[name] = g.AssignedPartitions()
		}
	}
	if len(others) == 0 {
		return found, nil
	}
	// A failure here means that the cluster lacks this protocol, or that the user may not describe a group's topics.
	consumers, _ := adm.DescribeConsumerGroups(ctx, others...)
	for name, g := range consumers {
		if g.Err == nil {
			found[name] = g.AssignedPartitions()
		}
	}
	return found, nil
}
