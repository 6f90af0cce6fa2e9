package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/quorate/quorate/consensus"
	sdkdir "github.com/quorate/quorate/consensus/sdk/datadir"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/node/certificates"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/replication/logdir"
	"github.com/quorate/quorate/core/replication/loglet"
	"github.com/quorate/quorate/core/replication/replica"
)

// TopicLogs reads the backends' logs for topics in the data directory of a node whose loglets do not run. After a
// crash, they alone have the last acknowledged records. Call RunAlone or RunWithPeers first.
type TopicLogs struct {
	DataDir string
	BuiltIn map[string]func() consensus.Backend
	// Images name the partitions of the slots that have no labels. Later ones take precedence.
	Images []*metadata.Image
	Log    *slog.Logger
	// Copy, if set, returns a copy of a backend's directory, which is then read in its place.
	Copy func(dir string) (string, error)
	// external reads the logs of a backend that is not built in. RunAlone or RunWithPeers sets it.
	external func(backend string, groups []loglet.StoredGroup) (loglet.Salvager, error)

	// Unread is set by Read, and says which logs it had to skip.
	Unread []string
}

// storedLoglet is a group and how to read it.
type storedLoglet struct {
	loglet.StoredGroup
	backend string
	read    loglet.Salvager
}

// Replay completes the node's partitions from its commit log and from these logs. The caller has locked the data
// directory.
func (t *TopicLogs) Replay(cfg configs.Config, unsafeTruncate bool) error {
	return replica.ReplayLoglets(stoppedReplicas(cfg, unsafeTruncate), t.Log, t.Read, t.Images...)
}

// Read passes every batch to sink. It skips a damaged log, because the other members may have its records.
func (t *TopicLogs) Read(sink logdir.Sink) error {
	backends, err := datadir.TopicBackendsOf(t.DataDir)
	if err != nil {
		return err
	}
	var all []storedLoglet
	for _, name := range backends {
		found, err := t.open(name)
		if err := t.skip(name, err); err != nil {
			return err
		}
		all = append(all, found...)
	}
	slices.SortFunc(all, func(a, b storedLoglet) int { return cmp.Compare(a.ID, b.ID) })
	for _, l := range all {
		var failed error
		labels := l.Slots(t.Images...)
		err := l.read(l.ID, func(slot uint32, batches []byte) error {
			if label, ok := labels[slot]; ok {
				failed = sink(label.Topic, label.Partition, batches)
			}
			return failed
		})
		if failed != nil {
			return failed
		}
		if err := t.skip(fmt.Sprintf("loglet %d of %s", l.ID, l.backend), err); err != nil {
			return err
		}
	}
	return nil
}

func (t *TopicLogs) open(backend string) (found []storedLoglet, _ error) {
	dir, err := datadir.TopicsDirOf(t.DataDir, backend)
	if err != nil {
		return nil, err
	}
	groups, err := storedGroups(dir, t.Log)
	if err != nil || len(groups) == 0 {
		return nil, err
	}
	read := salvagerAt(t.BuiltIn[backend], dir.Data())
	switch {
	case read == nil:
		read, err = t.external(backend, groups)
	case t.Copy != nil:
		var copied string
		copied, err = t.Copy(dir.Data())
		read = salvagerAt(t.BuiltIn[backend], copied)
	}
	if err != nil {
		return nil, err
	}
	for _, g := range groups {
		found = append(found, storedLoglet{g, backend, read})
	}
	return found, nil
}

// skip notes a log that cannot be read. It returns the errors that say nothing about the log, which an operator can fix.
func (t *TopicLogs) skip(what string, err error) error {
	for _, passing := range []error{context.Canceled, fs.ErrPermission, syscall.ENOSPC, syscall.EDQUOT, sdkdir.ErrLocked} {
		if errors.Is(err, passing) {
			return fmt.Errorf("read %s in %s: %w", what, t.DataDir, err)
		}
	}
	if err != nil {
		t.Log.Warn("cannot read a backend's log for topics", "data_dir", t.DataDir, "log", what, "error", err)
		t.Unread = append(t.Unread, fmt.Sprintf("%s: %v", what, err))
	}
	return nil
}

// RunAlone has external backends read beside stand-ins for their peers. The caller has locked the data directory of cfg.
func (t *TopicLogs) RunAlone(ctx context.Context, cfg configs.Config) {
	t.external = func(backend string, _ []loglet.StoredGroup) (loglet.Salvager, error) {
		return readAlone(ctx, cfg, t.DataDir, backend), nil
	}
}

// RunWithPeers has external backends run, as the other nodes must at the same time. A group that elects no leader within
// patience is read alone. Call stop once every node has read its logs.
func (t *TopicLogs) RunWithPeers(ctx context.Context, cfg configs.Config, dir *datadir.Dir, patience time.Duration, log *slog.Logger) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	node := newTopics(&backends{choice: newChoice(cfg), dir: dir, certs: certificates.NewWatcher(certificates.Interval, log), log: log}, t.BuiltIn)
	t.external = func(name string, groups []loglet.StoredGroup) (loglet.Salvager, error) {
		found, err := survey{cfg: cfg, builtIn: t.BuiltIn}.run(ctx)
		if err != nil {
			return nil, err
		}
		node.set(found)
		backend, err := node.Launch(ctx, name)
		if err != nil {
			return nil, err
		}
		running.Go(func() {
			if err := backend.Run(ctx); err != nil {
				t.Log.Warn("the consensus backend for topics has failed", "backend", name, "error", err)
			}
		})
		closed := map[consensus.GroupID]error{}
		for _, g := range groups { // all at once, because the other nodes have other groups to begin with
			closed[g.ID] = backend.OpenGroup(ctx, loglet.GroupSpec(g.ID))
		}
		deadline := time.Now().Add(patience)
		return func(g consensus.GroupID, sink loglet.Sink) error {
			if closed[g] != nil {
				return closed[g]
			}
			if err := loglet.Drain(ctx, backend, g, deadline, sink); !errors.Is(err, loglet.ErrNoLeader) {
				return err
			}
			return readAlone(ctx, cfg, t.DataDir, name)(g, sink) // the backend stays up for the peers, but takes no proposals
		}, nil
	}
	return func() {
		cancel()
		running.Wait()
	}
}

// keepCommitted completes the partitions before a starting node stops using its backends' logs for topics. After a
// failure the records are still in those logs, so the node starts anyway.
func (b *backends) keepCommitted() {
	stored, err := datadir.TopicBackendsOf(b.dir.Path)
	if len(stored) > 0 {
		logs := TopicLogs{DataDir: b.dir.Path, BuiltIn: b.builtIn, Log: b.log}
		logs.RunAlone(context.Background(), b.get().cfg) // not even a stop may skip this
		err = logs.Replay(b.get().cfg, false)
	}
	if err != nil {
		b.log.Warn("cannot complete the partitions from the backends' logs; their last records may be missing", "error", err)
	}
}
