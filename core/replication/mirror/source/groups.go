package source

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

// perRequest is how many groups or topics one request describes.
const perRequest = 200

// Group is a group at the source. If Err is set, its commits may be incomplete.
type Group struct {
	Name    string
	Share   bool
	Active  bool
	Commits []Commit
	Err     error
}

// Commit is a committed offset, or a share group's start offset.
type Commit struct {
	Key
	Offset   int64
	Metadata string
	Unstable bool // an open transaction may change it, so Offset is not set
}

// Groups returns the matching groups that the login can see, sorted by name. After an error, the list may be incomplete.
// If stable is set, offsets that an open transaction may change are marked Unstable.
func (c *Client) Groups(ctx context.Context, match func(string) bool, stable bool) ([]*Group, error) {
	resp, err := ask[*kmsg.ListGroupsResponse](ctx, c, AnyBroker, kmsg.NewPtrListGroupsRequest())
	if resp == nil {
		return nil, err
	}
	var all, consumers []*Group
	stateless := map[string]bool{}
	for _, g := range resp.Groups {
		if match(g.Group) {
			stateless[g.Group] = g.GroupState == ""
			all = append(all, &Group{Name: g.Group, Share: strings.EqualFold(g.GroupType, "share"), Active: isActive(g.GroupState)})
		}
	}
	slices.SortFunc(all, func(a, b *Group) int { return cmp.Compare(a.Name, b.Name) })
	all = slices.CompactFunc(all, func(a, b *Group) bool { return a.Name == b.Name }) // a group is listed twice while its coordinator moves
	for _, g := range all {
		if g.Share {
			c.readShareOffsets(ctx, g)
		} else {
			consumers = append(consumers, g)
		}
	}
	for some := range slices.Chunk(consumers, perRequest) {
		c.readStates(ctx, slices.DeleteFunc(slices.Clone(some), func(g *Group) bool { return !stateless[g.Name] }))
		c.readCommits(ctx, some, stable)
	}
	return all, cmp.Or(err, ErrorFor(resp.ErrorCode, "Describe", "the cluster"))
}

func isActive(state string) bool { return state != "Empty" && state != "Dead" }

// readStates sets Active for the groups of Kafka before 2.6, which lists them without their states. A group that the
// source does not describe counts as active.
func (c *Client) readStates(ctx context.Context, groups []*Group) {
	if len(groups) == 0 {
		return
	}
	req, states := kmsg.NewPtrDescribeGroupsRequest(), map[string]string{}
	for _, g := range groups {
		req.Groups = append(req.Groups, g.Name)
	}
	resp, err := ask[*kmsg.DescribeGroupsResponse](ctx, c, AnyBroker, req)
	for _, in := range cmp.Or(resp, &kmsg.DescribeGroupsResponse{}).Groups {
		states[in.Group] = in.State
	}
	for _, g := range groups {
		g.Active = isActive(states[g.Name])
		if states[g.Name] == "" {
			g.Err = groupError(err, g)
		}
	}
}

func (c *Client) readCommits(ctx context.Context, groups []*Group, stable bool) {
	req, byName := &kmsg.OffsetFetchRequest{RequireStable: stable}, map[string]*Group{}
	for _, g := range groups {
		req.Groups, byName[g.Name] = append(req.Groups, kmsg.OffsetFetchRequestGroup{Group: g.Name, MemberEpoch: -1}), g
	}
	resp, err := ask[*kmsg.OffsetFetchResponse](ctx, c, AnyBroker, req)
	for _, in := range cmp.Or(resp, &kmsg.OffsetFetchResponse{}).Groups {
		g := byName[in.Group]
		delete(byName, in.Group)
		if g == nil {
			continue
		}
		g.fail(in.ErrorCode)
		for _, t := range in.Topics {
			for _, p := range t.Partitions {
				g.add(Commit{Key: Key{t.Topic, p.Partition}, Offset: p.Offset, Metadata: *cmp.Or(p.Metadata, new(""))}, p.ErrorCode)
			}
		}
	}
	for _, g := range byName {
		g.Err = groupError(cmp.Or(err, errNoAnswer), g)
	}
}

func (c *Client) readShareOffsets(ctx context.Context, g *Group) {
	req := &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: g.Name}}}
	resp, err := ask[*kmsg.DescribeShareGroupOffsetsResponse](ctx, c, AnyBroker, req)
	if err != nil || len(resp.Groups) != 1 {
		g.Err = groupError(cmp.Or(err, errNoAnswer), g)
		return
	}
	g.fail(resp.Groups[0].ErrorCode)
	for _, t := range resp.Groups[0].Topics {
		for _, p := range t.Partitions {
			g.add(Commit{Key: Key{t.Topic, p.Partition}, Offset: p.StartOffset}, p.ErrorCode)
		}
	}
}

func (g *Group) add(c Commit, code int16) {
	if c.Unstable = protocol.ErrorCode(code) == protocol.UnstableOffsetCommit; c.Unstable || code == 0 && c.Offset >= 0 {
		g.Commits = append(g.Commits, c)
	} else {
		g.fail(code)
	}
}

func (g *Group) fail(code int16) {
	if protocol.ErrorCode(code) != protocol.GroupIDNotFound { // deleted since it was listed
		g.Err = cmp.Or(g.Err, ErrorFor(code, "Describe", "group "+g.Name))
	}
}

// groupError returns err, or a *DeniedError if the lookup of the group's coordinator was denied.
func groupError(err error, g *Group) error {
	if errors.Is(err, kerr.GroupAuthorizationFailed) {
		return &DeniedError{"Describe on group " + g.Name}
	}
	return err
}
