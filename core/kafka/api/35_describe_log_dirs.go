package api

import (
	"context"
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol/adminrpc"
)

// describeLogDirs answers DescribeLogDirs (key 35), v1 to v5: this broker's only log directory,
// with either the requested replicas or all replicas. It also carries the calls of package adminrpc.
//
//	v3  an error for the whole request
//	v4  the size of the file system and its free space (KIP-827)
//	v5  is_cordoned (KIP-1066)
func (a *storageAPI) describeLogDirs(ctx context.Context, s *Session, req *kmsg.DescribeLogDirsRequest) (*kmsg.DescribeLogDirsResponse, error) {
	if name, args := adminrpc.Requested(req); name != "" {
		return a.answerStorage(ctx, a.auth.access(s, a.images.Current()), name, args), nil
	}
	type partition struct {
		topic  string
		number int32
	}
	named := map[partition]bool{}
	for _, t := range req.Topics {
		for _, n := range t.Partitions {
			named[partition{t.Topic, n}] = true
		}
	}
	dir, err := a.replicas.LogDir()
	out := kmsg.NewDescribeLogDirsResponseDir()
	out.Dir, out.IsCordoned = dir.Path, a.self.config(a.images.Current()).Cordoned()
	out.ErrorCode, _ = verdict(a.log, "describe log directories", err)
	if err == nil {
		out.TotalBytes, out.UsableBytes = int64(min(dir.Total, math.MaxInt64)), int64(min(dir.Usable, math.MaxInt64))
	}
	for _, l := range dir.Logs {
		if req.Topics != nil && !named[partition{l.Topic, l.Partition}] {
			continue
		}
		if n := len(out.Topics); n == 0 || out.Topics[n-1].Topic != l.Topic {
			out.Topics = append(out.Topics, kmsg.DescribeLogDirsResponseDirTopic{Topic: l.Topic})
		}
		t := &out.Topics[len(out.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.DescribeLogDirsResponseDirTopicPartition{Partition: l.Partition, Size: l.Bytes, OffsetLag: l.Lag})
	}
	resp := kmsg.NewPtrDescribeLogDirsResponse()
	resp.Dirs = append(resp.Dirs, out)
	return resp, nil
}
