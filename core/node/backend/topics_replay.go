package backend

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
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/consensus/sdk/durablefs"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/node/certreload"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/replication/loglet"
	"github.com/quorate/quorate/core/replication/partitiondirs"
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
	// Filter, if set, wraps the sink of Read.
	Filter func(partitiondirs.Sink) partitiondirs.Sink
	// Patience, if set, is how long an external backend may deliver nothing. The rest of its logs then count as unread.
	Patience time.Duration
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

// Read passes every batch to sink. It skips a damaged log, because the other members may have its records.
func (t *TopicLogs) Read(sink partitiondirs.Sink) error {
	backends, err := datadir.TopicBackendsOf(t.DataDir)
	if err != nil {
		return err
	}
	if t.Filter != nil {
		sink = t.Filter(sink)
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
	if isPassing(err) {
		return fmt.Errorf("read %s in %s: %w", what, t.DataDir, err)
	}
	if err != nil {
		t.Log.Warn("cannot read a backend's log for topics", "data_dir", t.DataDir, "log", what, "error", err)
		t.Unread = append(t.Unread, fmt.Sprintf("%s: %v", what, err))
	}
	return nil
}

// isPassing reports whether an error says nothing about a log.
func isPassing(err error) bool {
	// A plugin that may not be run is as dead as one that is gone, and must not keep a cluster from leaving it.
	_, ofPlugin := errors.AsType[*host.ExitError](err)
	if errors.Is(err, fs.ErrPermission) && !ofPlugin {
		return true
	}
	return slices.ContainsFunc([]error{context.Canceled, syscall.ENOSPC, syscall.EDQUOT, durablefs.ErrLocked}, func(passing error) bool {
		return errors.Is(err, passing)
	})
}

// RunAlone has external backends read beside stand-ins for their peers. The caller has locked the data directory of cfg.
func (t *TopicLogs) RunAlone(ctx context.Context, cfg configs.Config) {
	t.external = func(backend string, _ []loglet.StoredGroup) (loglet.Salvager, error) {
		ctx, patience := withPatience(ctx, t.Patience)
		return patience.salvager(readAlone(ctx, cfg, t.DataDir, backend)), nil
	}
}

// RunWithPeers has external backends run, as the other nodes must at the same time. A group that elects no leader within
// election is read alone. Call stop once every node has read its logs.
func (t *TopicLogs) RunWithPeers(ctx context.Context, cfg configs.Config, dir *datadir.Dir, election time.Duration, log *slog.Logger) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	l := Launcher{Config: NewConfig(cfg), Dir: dir, Certificates: certreload.NewWatcher(certreload.Interval, log), Log: log, BuiltIn: t.BuiltIn}
	r := &peerReading{logs: t, cfg: cfg, node: NewTopics(l), election: election}
	t.external = func(name string, groups []loglet.StoredGroup) (read loglet.Salvager, _ error) {
		ctx, patience := withPatience(ctx, t.Patience)
		err := patience.run(func(func()) (err error) {
			read, err = r.start(ctx, name, groups)
			return err
		})
		return patience.salvager(read), err
	}
	return func() {
		cancel()
		r.running.Wait()
	}
}

// peerReading is the state of one call of RunWithPeers.
type peerReading struct {
	logs     *TopicLogs
	cfg      configs.Config
	node     *Topics
	election time.Duration
	running  sync.WaitGroup // the backends
}

// start runs a backend until ctx ends, and returns how to read its groups.
func (r *peerReading) start(ctx context.Context, name string, groups []loglet.StoredGroup) (loglet.Salvager, error) {
	found, err := survey{cfg: r.cfg, builtIn: r.logs.BuiltIn, only: name}.run(ctx)
	if err != nil {
		return nil, err
	}
	r.node.set(found)
	backend, err := r.node.Launch(ctx, name)
	if err != nil {
		return nil, err
	}
	ended := make(chan struct{})
	r.running.Go(func() {
		defer close(ended)
		if err := backend.Run(ctx); err != nil && !errors.Is(err, loglet.ErrRelaunch) {
			r.logs.Log.Warn("the consensus backend for topics has failed", "backend", name, "error", err)
		}
	})
	closed := map[consensus.GroupID]error{}
	for _, g := range groups { // all at once, because the other nodes have other groups to begin with
		closed[g.ID] = backend.OpenGroup(ctx, loglet.GroupSpec(g.ID))
		if errors.Is(closed[g.ID], loglet.ErrRelaunch) {
			<-ended
			return r.start(ctx, name, groups)
		}
	}
	deadline := time.Now().Add(r.election)
	return func(g consensus.GroupID, sink loglet.Sink) error {
		if closed[g] != nil {
			return closed[g]
		}
		if err := loglet.Drain(ctx, backend, g, deadline, sink); !errors.Is(err, loglet.ErrNoLeader) {
			return err
		}
		return readAlone(ctx, r.cfg, r.logs.DataDir, name)(g, sink) // the backend stays up for the peers, but takes no proposals
	}, nil
}
