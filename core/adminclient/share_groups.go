package adminclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/grouplag"
)

// shareProtocol is the protocol of a share group (KIP-932), in a list of groups and in a Membership.
const shareProtocol = "share"

// ShareMember is a member of a share group. Other members may read the same partitions.
type ShareMember struct {
	Member     string             `json:"member"`
	Client     string             `json:"client"`
	Host       string             `json:"host"`
	Partitions map[string][]int32 `json:"partitions"` // by topic
}

// GroupRef names a group and says how it stores its progress. The group need not exist.
type GroupRef struct {
	Name  string
	Share bool
}

// Offsets returns where the group continues: its committed offsets, or the start offsets of a share group.
func (g GroupRef) Offsets(ctx context.Context, adm *kadm.Client) (map[PartitionID]int64, error) {
	p, err := g.progress(ctx, adm)
	return p.offsets, err
}

// ResolveGroup finds out whether name is a share group. If there is no such group, share decides. It fails if share is
// set and the group is of another kind.
func ResolveGroup(ctx context.Context, adm *kadm.Client, name string, share bool) (GroupRef, error) {
	m, err := DescribeMembers(ctx, adm, name)
	switch {
	case errors.Is(err, kerr.GroupIDNotFound), errors.Is(err, kerr.TopicAuthorizationFailed): // the latter has members
		return GroupRef{name, share}, nil
	case err != nil:
		return GroupRef{}, err
	case share && !m.IsShare():
		return GroupRef{}, fmt.Errorf("group %q is not a share group; choose another name", name)
	}
	return GroupRef{name, m.IsShare()}, nil
}

func shareOffsets(ctx context.Context, adm *kadm.Client, name string) (kadm.ShareOffsets, error) {
	groups, err := adm.DescribeShareGroupOffsets(ctx, name)
	g := groups[name]
	if err = cmp.Or(err, g.Err, g.Offsets.Error()); err != nil {
		return nil, shareFailure(name, err)
	}
	return g.Offsets, nil
}

func shareFailure(group string, err error) error {
	if errors.Is(err, kerr.UnsupportedVersion) || adminrpc.LacksAPI(err) {
		err = clienterror.New("the cluster does not support share groups", kerr.UnsupportedVersion)
	}
	return clienterror.Of("group "+group, err)
}

// sharePositions is like shareOffsets, but also asks which offsets are finished.
func sharePositions(ctx context.Context, client *kgo.Client, name string) (map[PartitionID]groupPosition, error) {
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	req.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: name}}
	grouplag.AskFinished(&req.Groups[0])
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return nil, shareFailure(name, err)
	}
	positions := map[PartitionID]groupPosition{}
	for _, g := range resp.Groups {
		err = cmp.Or(err, clienterror.OfCode(g.ErrorCode, g.ErrorMessage))
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				err = cmp.Or(err, clienterror.OfCode(p.ErrorCode, p.ErrorMessage))
				if p.StartOffset < 0 {
					continue
				}
				finished, known := grouplag.ReadFinished(&p)
				at := grouplag.Position{Offset: p.StartOffset, Share: true, Finished: finished}
				positions[PartitionID{t.Topic, p.Partition}] = groupPosition{at, !known, p.Lag}
			}
		}
	}
	if err != nil {
		return nil, shareFailure(name, err)
	}
	return positions, nil
}

func shareMembers(ctx context.Context, adm *kadm.Client, name string) (Membership, error) {
	groups, err := adm.DescribeShareGroups(ctx, name)
	g := groups[name]
	d := Membership{State: g.GroupState, Protocol: shareProtocol, Assignor: g.Assignor, Coordinator: g.Coordinator.NodeID}
	for _, m := range g.Members {
		d.Members = append(d.Members, Member{ID: m.MemberID, ClientID: m.ClientID, Host: m.ClientHost, Assigned: m.Assignment})
	}
	return d, cmp.Or(err, g.Err)
}

func newShareMember(m Member) ShareMember {
	shown := ShareMember{m.ID, m.ClientID, m.Host, map[string][]int32{}}
	for _, t := range m.Assigned.Sorted() {
		shown.Partitions[t.Topic] = t.Partitions
	}
	return shown
}
