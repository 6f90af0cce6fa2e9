package adminclient

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/protocol/grouplag"
)

// SummarizeGroups sorts the groups and adds their lag. With an error, it returns the groups without their lag.
func SummarizeGroups(ctx context.Context, client *kgo.Client, groups kadm.ListedGroups) ([]GroupSummary, error) {
	lags, err := groupLags(ctx, client, groups)
	list := []GroupSummary{}
	for _, g := range groups.Sorted() {
		row := GroupSummary{g.Group, g.State, g.ProtocolType, g.Coordinator, nil}
		if total := lags[g.Group]; total.Exact() {
			row.Lag = &total.Records
		}
		list = append(list, row)
	}
	return list, err
}

// groupLags returns the sum of the lags that DescribeGroup shows. The number of requests depends on the number of
// brokers, not of groups.
func groupLags(ctx context.Context, client *kgo.Client, groups kadm.ListedGroups) (map[string]grouplag.Lag, error) {
	all, err := progressOfGroups(ctx, kadm.NewClient(client), groups)
	if err != nil {
		return nil, err
	}
	logs, err := listLogs(ctx, client, all)
	if err != nil {
		return nil, err
	}
	lags := map[string]grouplag.Lag{}
	for name, p := range all {
		var total grouplag.Lag
		for topic := range p.topics {
			for i, log := range logs[topic] {
				total = total.Plus(p.lagIn(PartitionID{topic, int32(i)}, log))
			}
		}
		lags[name] = total
	}
	return lags, nil
}

// progressOfGroups leaves out the groups whose offsets the user cannot get.
func progressOfGroups(ctx context.Context, adm *kadm.Client, groups kadm.ListedGroups) (map[string]groupProgress, error) {
	all := map[string]groupProgress{}
	var active, shares []string
	for name, f := range adm.FetchManyOffsets(ctx, groups.Groups()...) {
		share := groups[name].ProtocolType == shareProtocol
		if share && !errors.Is(f.Err, kerr.GroupAuthorizationFailed) { // one such group would fail the request for all
			shares = append(shares, name)
		}
		if share || f.Err != nil || f.Fetched.Error() != nil {
			continue
		}
		all[name] = consumerProgress(f.Fetched)
		if groups[name].State != "Empty" {
			active = append(active, name)
		}
	}
	assignments, err := describeAssignments(ctx, adm, active) // members may not have committed anything yet
	if err != nil {
		return nil, err
	}
	for _, name := range active {
		all[name].addTopics(assignments[name])
	}
	if len(shares) == 0 {
		return all, nil // kadm would describe every group
	}
	described, err := adm.DescribeShareGroupOffsets(ctx, shares...)
	for name, g := range described {
		if g.Err == nil && g.Offsets.Error() == nil {
			all[name] = shareProgress(g.Offsets)
		}
	}
	return all, err
}
