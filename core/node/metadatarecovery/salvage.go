package metadatarecovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/node/backend"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/node/snapshotfile"
)

// survivor is what is left of the metadata log on one node's disk.
type survivor struct {
	node    int32
	dir     string // the node's data directory
	backend string // of the log that was read
	written time.Time
	extent  consensus.Extent
	image   *metadata.Image
}

// restoreSurvivorsAdvice is the way out wherever a recovery from one node is not enough.
const restoreSurvivorsAdvice = "stop the surviving nodes and run quorate consensus snapshot restore --without LOST_NODES on them, as in " + humanize.LostBackendPage

// salvagerOf returns the backend that can read a stopped node's log.
func (n stopped) salvagerOf(backend string) (consensus.Salvager, error) {
	if newBackend, ok := n.builtIn[backend]; ok {
		if s, ok := newBackend().(consensus.Salvager); ok {
			return s, nil
		}
	}
	return nil, fmt.Errorf("backend %s cannot be recovered by this command, which cannot read its log without its peers; %s", backend, restoreSurvivorsAdvice)
}

// salvageArchive takes the metadata from an archive.
func salvageArchive(cfg configs.Config, file string) (survivor, error) {
	r, img, err := snapshotfile.ReadArchive(file)
	if err != nil {
		return survivor{}, err
	}
	if img.ClusterID != cfg.Cluster.ID {
		return survivor{}, fmt.Errorf("%s belongs to cluster %q, not %q", file, img.ClusterID, cfg.Cluster.ID)
	}
	h := r.Header
	return survivor{
		node: cfg.Node.ID, dir: file, written: h.Created, image: img,
		extent: consensus.Extent{Term: h.Term, LastTerm: h.Term, LastIndex: h.Index, Committed: h.Index, SnapshotIndex: h.Index},
	}, nil
}

// salvageAll reads this node's log and those in the other data directories. It returns the observers among them,
// which have no log, separately.
func (n stopped) salvageAll(others []string, log *slog.Logger) (all []survivor, observers []survivor, err error) {
	cfg := n.cfg
	own, err := n.salvageLatest(survivor{node: cfg.Node.ID, dir: cfg.Node.DataDir}, log)
	if err != nil {
		return nil, nil, err
	}
	all = []survivor{own}
	for _, dir := range others {
		id, observes, err := n.identifySurvivor(dir)
		if err != nil {
			return nil, nil, err
		}
		if observes {
			observers = append(observers, survivor{node: id, dir: dir})
			continue
		}
		other, err := n.salvageLatest(survivor{node: id, dir: dir}, log)
		if err != nil {
			return nil, nil, err
		}
		all = append(all, other)
	}
	return all, observers, nil
}

// identifySurvivor returns the node that another data directory belongs to, if it is of this cluster.
func (n stopped) identifySurvivor(dir string) (_ int32, observes bool, err error) {
	id, err := datadir.IdentityOf(dir)
	switch {
	case err != nil:
		return 0, false, err
	case id.ClusterID != n.cfg.Cluster.ID:
		return 0, false, fmt.Errorf("%s belongs to cluster %s, not to cluster %s: it cannot be used", dir, id.ClusterID, n.cfg.Cluster.ID)
	case id.NodeID == n.cfg.Node.ID:
		return 0, false, fmt.Errorf("%s belongs to node %d itself: --survivor takes the data directories of other nodes", dir, id.NodeID)
	}
	if replica, err := datadir.ReplicaOf(dir, id); err != nil || replica.Observes() {
		return id.NodeID, true, err
	}
	logs, err := datadir.GenerationsOf(dir)
	if err != nil {
		return 0, false, err
	}
	if logs.Highest == 0 && n.logs.Highest == 0 && id.Backend != n.cfg.Consensus.Backend { // only one of them changed backends while it was stopped
		return 0, false, fmt.Errorf("%s belongs to backend %s, not to backend %s: it cannot be used", dir, id.Backend, n.cfg.Consensus.Backend)
	}
	ours, err := datadir.IncarnationOf(n.cfg.Node.DataDir, "")
	if err == nil && id.Incarnation != ours {
		err = fmt.Errorf("%s belongs to incarnation %q of the cluster, this node to %q: it cannot be used", dir, id.Incarnation, ours)
	}
	return id.NodeID, false, err
}

// probablyIntact reports whether a log could not be read for a reason that says nothing about the log.
func probablyIntact(err error) bool {
	return errors.Is(err, metadata.ErrNewer) || errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// salvageLatest reads the latest generation in a survivor's data directory that has taken over.
func (n stopped) salvageLatest(who survivor, log *slog.Logger) (survivor, error) {
	logs, err := datadir.GenerationsOf(who.dir)
	if err != nil {
		return who, err
	}
	return latest(logs, log, func(g backendswitch.Generation) (survivor, error) { return n.salvage(who, g) })
}

// latest returns the latest of a node's logs that has taken over. A node that stopped during a switch has two.
func latest(logs datadir.Generations, log *slog.Logger, read func(backendswitch.Generation) (survivor, error)) (survivor, error) {
	if logs.Next != nil {
		s, err := read(*logs.Next)
		if err == nil || probablyIntact(err) {
			return s, err
		}
		if !errors.Is(err, backendswitch.ErrNotBegun) { // the backend may never have started
			log.Warn("cannot read the new log of an unfinished switch; using the old log", "error", err)
		}
	}
	s, err := read(logs.Current)
	if errors.Is(err, backendswitch.ErrNotBegun) && logs.Previous != nil {
		return read(*logs.Previous)
	}
	return s, err
}

// errNeedsPeers is returned by readOwnLog for a replicated backend that is not a consensus.Salvager, and for one on
// an external store.
var errNeedsPeers = errors.New("this backend reads its log only while it runs with its peers or its store")

// readOwnLog returns the metadata in a stopped node's log, whose files it leaves untouched.
func (o Runner) readOwnLog(ctx context.Context, n stopped, log *slog.Logger) (survivor, error) {
	own, logs := survivor{node: n.cfg.Node.ID, dir: n.cfg.Node.DataDir}, n.logs
	logs.Current.Backend = n.cfg.Consensus.Backend // a directory without an owner records none
	return latest(logs, log, func(g backendswitch.Generation) (survivor, error) {
		dir := datadir.LogDirOf(own.dir, g)
		if _, err := os.Stat(dir); err != nil {
			return own, fmt.Errorf("%s: %w", dir, errors.Unwrap(err))
		}
		if _, err := n.salvagerOf(g.Backend); err == nil {
			return n.salvage(own, g)
		}
		if alone := n.cfg.Single() && !n.grown || g.Backend == configs.Solo; !alone || g.Number != logs.Current.Number {
			return own, errNeedsPeers
		}
		return o.readByRunning(ctx, n, own, log)
	})
}

// readByRunning reads the log of a cluster's only member by running its backend on a copy.
func (o Runner) readByRunning(ctx context.Context, n stopped, own survivor, log *slog.Logger) (_ survivor, err error) {
	if n, err = n.defined(ctx); err != nil {
		return own, &backend.Error{Code: consensus.ExitConfig, Reason: err.Error()} // the fault is the plugin's, not the log's
	}
	spec, byPosition, err := n.currentSpec()
	if err != nil {
		return own, err
	}
	dir := spec.Start.DataDir
	tmp, err := os.MkdirTemp(filepath.Dir(dir), "salvage-*")
	if err != nil {
		return own, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(tmp)) }()
	spec.Start.DataDir, spec.Groups[0].Mode, spec.StandIn = tmp, consensus.OpenRecover, true
	if own.written, err = datadir.CopyTree(dir, tmp); err != nil {
		return own, err
	}
	err = Runner{Timeout: o.Timeout}.launch(ctx, spec, log, func(ctx context.Context, client consensus.Client) (err error) {
		if own.image, err = metadata.Export(ctx, byPosition(client), consensus.Metadata, log); err == nil {
			own.extent = consensus.Extent{LastTerm: own.image.Term, LastIndex: own.image.Index}
		}
		return err
	})
	if err == nil && own.image.ClusterID != n.cfg.Cluster.ID {
		return own, fmt.Errorf("the log in %s belongs to cluster %q, not %q", dir, own.image.ClusterID, n.cfg.Cluster.ID)
	}
	return own, err
}

// unreadableLogError is the failure to read a survivor's log.
type unreadableLogError struct{ error }

func (e unreadableLogError) Unwrap() error { return e.error }

// salvage reads a copy of one generation's log, leaving the survivor's files untouched.
func (n stopped) salvage(who survivor, g backendswitch.Generation) (_ survivor, err error) {
	log := datadir.LogDirOf(who.dir, g)
	who.backend = g.Backend
	defer func() {
		if err != nil {
			err = unreadableLogError{fmt.Errorf("read the metadata log of node %d in %s: %w", who.node, log, err)}
		}
	}()
	s, err := n.salvagerOf(g.Backend)
	if err != nil {
		return who, err
	}
	options, err := n.optionsOf(g.Backend)
	if err != nil {
		return who, err
	}
	tmp, err := os.MkdirTemp(filepath.Join(n.cfg.Node.DataDir, "consensus"), "salvage-*")
	if err != nil {
		return who, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(tmp)) }()
	if who.written, err = datadir.CopyTree(log, tmp); err != nil {
		return who, err
	}
	stored, err := s.Salvage(tmp, options, consensus.Metadata)
	if err != nil {
		return who, err
	}
	remains := stored
	if g.Number > 0 {
		remains, err = backendswitch.SuccessorRemains(stored)
	}
	if err == nil {
		who.extent = remains.Extent()
		who.image, err = metadata.Salvage(remains)
	}
	if err = errors.Join(err, stored.Close()); err != nil {
		return who, err
	}
	if who.image.ClusterID != n.cfg.Cluster.ID {
		return who, fmt.Errorf("it belongs to cluster %q, not %q", who.image.ClusterID, n.cfg.Cluster.ID)
	}
	return who, nil
}

// furthest returns the survivor with the most up-to-date log. The generation comes first, because a log that has
// handed over may hold further elections. Within one, logs are compared as in an election: by the last entry's term,
// then by its index.
func furthest(all []survivor) survivor {
	return slices.MaxFunc(all, func(a, b survivor) int {
		return cmp.Or(cmp.Compare(a.image.Switch.Generation, b.image.Switch.Generation),
			cmp.Compare(a.extent.LastTerm, b.extent.LastTerm), cmp.Compare(a.extent.LastIndex, b.extent.LastIndex))
	})
}
