package api

import (
	"context"
	"time"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/grouplag"
)

// readableBudget bounds how long a broker reads its logs for one adminrpc.DescribeReadable.
const readableBudget = 2 * time.Second

func (a *storageAPI) describeReadable(ctx context.Context, c access, readers []adminrpc.Reader) ([]grouplag.Log, error) {
	ctx, cancel := context.WithTimeout(ctx, readableBudget)
	defer cancel()
	img, logs := a.images.Current(), make([]grouplag.Log, len(readers))
	for i, r := range readers {
		logs[i].End = grouplag.None
		if ctx.Err() == nil && !c.hides(r.Topic) && c.may(acl.Describe, groupNamed(r.Group)) {
			logs[i] = a.readableBy(ctx, img, r)
		}
	}
	return logs, nil
}

func (a *storageAPI) readableBy(ctx context.Context, img *metadata.Image, r adminrpc.Reader) grouplag.Log {
	unknown := grouplag.Log{End: grouplag.None}
	t, exists := img.Topic(r.Topic)
	getsAborted := r.Share && !img.GroupConfig(r.Group, metadata.BrokerConfig{}).ReadsCommitted()
	if !exists || getsAborted {
		return unknown
	}
	p, err := a.replicas.Partition(t.ID, r.Partition)
	if err != nil {
		return unknown
	}
	stable, _, _, err := p.ListOffset(replica.LatestTimestamp, -1, replica.ReadCommitted)
	if err != nil {
		return unknown
	}
	readable := grouplag.Log{Start: r.Offset, End: stable}
	for ctx.Err() == nil {
		ahead, err := a.replicas.TimeAt(t.ID, r.Partition, readable.Start, replica.ReadCommitted)
		if err != nil || ahead.Next <= readable.Start { // the offsets from there on then count
			break
		}
		readable.Start = ahead.Next
	}
	return readable
}
