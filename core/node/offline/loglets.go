package offline

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/cluster/divergence"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/node/backend"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/replication/logdir"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/view/causes"
)

// checkLoglets refuses an import that would set the loglets back. The backends' logs for topics stay in use, and they
// may hold acknowledged records that no partition has yet, so the export must describe them as the cluster last did.
// An export that is too old is refused by a majority of the voters, whose logs have what it lacks.
func (o Runner) checkLoglets(ctx context.Context, cfg configs.Config, file string, img *metadata.Image) error {
	stored, err := datadir.TopicBackendsOf(cfg.Node.DataDir)
	if err != nil || len(stored) == 0 && !img.HasLoglets() {
		return err
	}
	if err := refuseStopped(cfg, img); err != nil {
		return err
	}
	n, err := o.inspect(ctx, cfg)
	if err != nil {
		return err
	}
	if n.replica.Observes() {
		return refuseUnknownBackends(cfg, file, img, stored)
	}
	own, err := o.readOwnLog(ctx, n, slog.New(slog.DiscardHandler))
	switch {
	case errors.Is(err, errNeedsPeers) && !img.HasLoglets():
		return refuseUnknownBackends(cfg, file, img, stored)
	case err != nil:
		return fmt.Errorf("a consensus backend replicates topics, and node %d cannot check that %s has their latest state (%w): start the cluster on its present backend, set quorate.replication to isr for these topics, wait until they have changed, and export again; or switch backends while the cluster runs; if the present backend no longer works, see %s",
			cfg.Node.ID, file, err, causes.LostBackendPage)
	case isLater(own.image, img) && !own.image.SameLoglets(img):
		return fmt.Errorf("%s is older than node %d's metadata, and topics that a consensus backend replicates have changed since: import a new export of the stopped cluster; to go back to this file, use quorate consensus snapshot restore",
			file, cfg.Node.ID)
	}
	return nil
}

// refuseStopped keeps an import from resuming a stopped loglet, whose stop would end with the lineage.
func refuseStopped(cfg configs.Config, img *metadata.Image) error {
	findings, err := divergence.File{FS: disk.OS{}, DataDir: cfg.Node.DataDir}.Load()
	if err != nil {
		return err
	}
	for _, stop := range findings.Current().Stops {
		if _, ok := img.Loglet(stop.Group); ok {
			return fmt.Errorf("%v: start the cluster on its present backend, follow docs/operations/stopped-log.md, and export again", stop)
		}
	}
	return nil
}

// isLater reports whether a comes after b. Positions start again in a log that replaces another, but broker
// epochs do not.
func isLater(a, b *metadata.Image) bool {
	return a.NextBrokerEpoch > b.NextBrokerEpoch || a.NextBrokerEpoch == b.NextBrokerEpoch && a.Index > b.Index
}

// refuseUnknownBackends is the check of a node that has no log to compare with. Its next start would remove or set aside the data of
// a backend that has no loglet on it.
func refuseUnknownBackends(cfg configs.Config, file string, img *metadata.Image, stored []string) error {
	for l := range img.Loglets() {
		if _, member := l.Member(cfg.Node.ID); member {
			stored = slices.DeleteFunc(stored, func(backend string) bool { return backend == l.Backend })
		}
	}
	if len(stored) == 0 {
		return nil
	}
	return fmt.Errorf("node %d has records in consensus/%s%s, but %s has no topic on that backend and node: import a new export of the stopped cluster; if the topics left the backend while this node was down, move that directory aside",
		cfg.Node.ID, stored[0], datadir.TopicsMark, file)
}

// surveyCopies returns the partitions of the nodes that keep their data, as they will be once each node has replayed its
// logs, and the logs that cannot be read. It leaves their files untouched, and works in the data directory of cfg.
func (o Runner) surveyCopies(ctx context.Context, cfg configs.Config, img *metadata.Image, keeping []survivor) (copies map[int32][]logdir.Copy, unread map[int32][]string, err error) {
	copies, unread = map[int32][]logdir.Copy{}, map[int32][]string{}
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
		copies[s.node], err = logdir.CopiesAfterReplay(s.dir, o.Log, logs.Read, img)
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
func (o Runner) keepCommitted(ctx context.Context, cfg configs.Config, img *metadata.Image, agreed int) error {
	if stored, err := datadir.TopicBackendsOf(cfg.Node.DataDir); err != nil || len(stored) == 0 {
		return err
	}
	logs := o.topicLogs(cfg.Node.DataDir, img)
	logs.RunAlone(ctx, cfg)
	err := node.ReplayTopicLogs(cfg, false, logs)
	if err == nil && len(logs.Unread) > agreed {
		err = errors.New(strings.Join(logs.Unread, "; "))
	}
	if err != nil {
		return fmt.Errorf("complete the partitions from the backends' logs: %w; the metadata was not changed; to recover without their last records, move consensus/*%s out of the data directory", err, datadir.TopicsMark)
	}
	return nil
}
