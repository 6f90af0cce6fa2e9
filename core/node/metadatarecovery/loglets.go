package metadatarecovery

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/node/backend"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/replication/partitiondirs"
	"github.com/quorate/quorate/core/replication/replica"
)

// surveyCopies returns the partitions of the nodes that keep their data, as they will be once each node has replayed its
// logs, and the logs that cannot be read. It leaves their files untouched, and works in the data directory of cfg.
func (o Runner) surveyCopies(ctx context.Context, cfg configs.Config, img *metadata.Image, keeping []survivor) (copies map[int32][]partitiondirs.Copy, unread map[int32][]string, err error) {
	copies, unread = map[int32][]partitiondirs.Copy{}, map[int32][]string{}
	for _, s := range keeping {
		var made []string
		logs := o.topicLogs(s.dir, img)
		logs.RunAlone(ctx, cfg)
		logs.Copy = func(dir string) (string, error) {
			tmp, err := os.MkdirTemp(cfg.Node.DataDir, "salvage-*")
			if err == nil {
				made = append(made, tmp)
				_, err = datadir.CopyTree(dir, tmp)
			}
			return tmp, err
		}
		copies[s.node], err = partitiondirs.CopiesAfterReplay(s.dir, o.Log, logs.Read, img)
		for _, tmp := range made {
			err = errors.Join(err, os.RemoveAll(tmp))
		}
		if err != nil {
			return nil, nil, err
		}
		if len(logs.Unread) > 0 {
			unread[s.node] = logs.Unread
		}
	}
	return copies, unread, nil
}

func (o Runner) topicLogs(dataDir string, images ...*metadata.Image) *backend.TopicLogs {
	return &backend.TopicLogs{DataDir: dataDir, BuiltIn: o.BuiltIn, Images: images, Log: o.Log}
}

// keepCommitted completes a node's partitions before a recovery sets aside its backends' logs. The operator has agreed
// to do without a number of them.
func (o Runner) keepCommitted(ctx context.Context, cfg configs.Config, img *metadata.Image, agreed int) ([]replica.Replaced, error) {
	if stored, err := datadir.TopicBackendsOf(cfg.Node.DataDir); err != nil || len(stored) == 0 {
		return nil, err
	}
	logs := o.topicLogs(cfg.Node.DataDir, img)
	logs.RunAlone(ctx, cfg)
	replaced, err := node.ReplayTopicLogs(cfg, false, logs)
	if err == nil && len(logs.Unread) > agreed {
		err = errors.New(strings.Join(logs.Unread, "; "))
	}
	if err != nil {
		return nil, fmt.Errorf("complete the partitions from the backends' logs: %w; the metadata was not changed; to recover without their last records, move consensus/*%s out of the data directory", err, datadir.TopicsMark)
	}
	return replaced, nil
}
