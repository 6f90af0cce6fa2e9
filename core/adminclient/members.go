package adminclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// Member is a member of a group.
type Member struct {
	ID, InstanceID, ClientID, Host string
	Assigned                       kadm.TopicsSet
	// Moving reports that the broker wants the member to hold other partitions. The classic protocol does not tell.
	Moving bool
}

// Membership is a group without its offsets.
type Membership struct {
	State       string
	Protocol    string // classic or consumer, as in group.protocol, or share
	Type        string // such as consumer or connect; empty if the group only stores offsets
	Assignor    string
	Coordinator int32
	Members     []Member
}

const classicProtocol = "classic"

// IsShare reports whether the group is a share group.
func (m Membership) IsShare() bool { return m.Protocol == shareProtocol }

// DescribeMembers describes a group of any kind. Unlike DescribeGroup, it asks only the coordinator.
func DescribeMembers(ctx context.Context, adm *kadm.Client, name string) (Membership, error) {
	classic, err := adm.DescribeGroups(ctx, name)
	g := classic[name]
	switch {
	case err != nil:
		return Membership{}, clienterror.Of("group "+name, err)
	case g.State == "Dead" || errors.Is(g.Err, kerr.GroupIDNotFound):
		return newerMembers(ctx, adm, name)
	case g.Err != nil:
		return Membership{}, clienterror.Of("group "+name, clienterror.WithMessage(g.Err, g.ErrMessage))
	}
	d := Membership{State: g.State, Protocol: classicProtocol, Type: g.ProtocolType, Assignor: g.Protocol, Coordinator: g.Coordinator.NodeID}
	for _, m := range g.Members {
		member := Member{ID: m.MemberID, InstanceID: orEmpty(m.InstanceID), ClientID: m.ClientID, Host: m.ClientHost}
		if assignment, ok := m.Assigned.AsConsumer(); ok {
			for _, t := range assignment.Topics {
				member.Assigned.Add(t.Topic, t.Partitions...)
			}
		}
		d.Members = append(d.Members, member)
	}
	return d, nil
}

// newerMembers describes a group that is not classic.
func newerMembers(ctx context.Context, adm *kadm.Client, name string) (Membership, error) {
	absent := func(err error) bool { // Kafka may lack either protocol, or have it turned off
		return errors.Is(err, kerr.GroupIDNotFound) || errors.Is(err, kerr.UnsupportedVersion) || adminrpc.LacksAPI(err)
	}
	d, err := consumerMembers(ctx, adm, name)
	if absent(err) {
		d, err = shareMembers(ctx, adm, name)
	}
	switch {
	case absent(err):
		return Membership{}, clienterror.New(fmt.Sprintf("there is no group %q", name), kerr.GroupIDNotFound)
	case err != nil:
		return Membership{}, clienterror.Of("group "+name, err)
	}
	return d, nil
}

func consumerMembers(ctx context.Context, adm *kadm.Client, name string) (Membership, error) {
	groups, err := adm.DescribeConsumerGroups(ctx, name)
	g := groups[name]
	d := Membership{State: g.State, Protocol: "consumer", Type: "consumer", Assignor: g.AssignorName, Coordinator: g.Coordinator.NodeID}
	for _, m := range g.Members {
		moving := fmt.Sprint(m.Assignment.Sorted()) != fmt.Sprint(m.TargetAssignment.Sorted())
		d.Members = append(d.Members, Member{m.MemberID, orEmpty(m.InstanceID), m.ClientID, m.ClientHost, m.Assignment, moving})
	}
	return d, cmp.Or(err, g.Err)
}

func orEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
