package offline

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/quorate/quorate/cmd/quorate/backup"
	"github.com/quorate/quorate/cmd/quorate/node"
	"github.com/quorate/quorate/cmd/quorate/server"
	"github.com/quorate/quorate/configs"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/datadir"
	"github.com/quorate/quorate/core/metadata"
)

// survivor is what is left of the metadata log on one node's disk.
type survivor struct {
	node    int32
	dir     string // the node's data directory
	written time.Time
	extent  consensus.Extent
	image   *metadata.Image
}

// salvagerOf returns the backend that can read a stopped node's log.
func salvagerOf(cfg configs.Config) (consensus.Salvager, error) {
	if newBackend, ok := server.Backends[cfg.Consensus.Backend]; ok {
		if s, ok := newBackend().(consensus.Salvager); ok {
			return s, nil
		}
	}
	return nil, fmt.Errorf("backend %s cannot be recovered by this command, which cannot read its log without its peers; use the backend's own tools, or quorate consensus snapshot restore", cfg.Consensus.Backend)
}

// salvageArchive takes the metadata from an archive.
func salvageArchive(cfg configs.Config, file string) (survivor, error) {
	r, img, err := backup.ReadArchive(file)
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

// salvageAll reads this node's log and those in the other data directories.
func salvageAll(s consensus.Salvager, cfg configs.Config, log string, others []string) ([]survivor, error) {
	own, err := salvage(s, cfg, survivor{node: cfg.Node.ID, dir: cfg.Node.DataDir}, log)
	if err != nil {
		return nil, err
	}
	all := []survivor{own}
	for _, dir := range others {
		id, err := datadir.IdentityOf(dir)
		switch {
		case err != nil:
			return nil, err
		case id.ClusterID != cfg.Cluster.ID || id.Backend != cfg.Consensus.Backend:
			return nil, fmt.Errorf("%s belongs to cluster %s and backend %s, not to cluster %s and backend %s: it cannot be used", dir, id.ClusterID, id.Backend, cfg.Cluster.ID, cfg.Consensus.Backend)
		case id.NodeID == cfg.Node.ID:
			return nil, fmt.Errorf("%s belongs to node %d itself: --survivor takes the data directories of other nodes", dir, id.NodeID)
		}
		ours, err := datadir.IncarnationOf(cfg.Node.DataDir, "")
		if err != nil {
			return nil, err
		}
		if id.Incarnation != ours {
			return nil, fmt.Errorf("%s belongs to incarnation %q of the cluster, this node to %q: it cannot be used", dir, id.Incarnation, ours)
		}
		other, err := salvage(s, cfg, survivor{node: id.NodeID, dir: dir}, filepath.Join(dir, "consensus", id.Backend))
		if err != nil {
			return nil, err
		}
		all = append(all, other)
	}
	return all, nil
}

// errNeedsPeers is returned by readOwnLog for a replicated backend that is not a consensus.Salvager.
var errNeedsPeers = errors.New("this backend's log cannot be read without its peers")

// readOwnLog returns the metadata in a stopped node's log, whose files it leaves untouched.
func (o Runner) readOwnLog(ctx context.Context, cfg configs.Config, log *slog.Logger) (_ survivor, err error) {
	own := survivor{node: cfg.Node.ID, dir: cfg.Node.DataDir}
	dir := filepath.Join(cfg.Node.DataDir, "consensus", cfg.Consensus.Backend)
	if _, err := os.Stat(dir); err != nil {
		return own, fmt.Errorf("%s: %w", dir, errors.Unwrap(err))
	}
	if s, err := salvagerOf(cfg); err == nil {
		return salvage(s, cfg, own, dir)
	}
	if !cfg.Single() {
		return own, errNeedsPeers
	}
	spec, err := node.HostSpec(cfg)
	if err != nil {
		return own, err
	}
	tmp, err := os.MkdirTemp(filepath.Dir(spec.Start.DataDir), "salvage-*")
	if err != nil {
		return own, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(tmp)) }()
	spec.Start.DataDir, spec.Groups[0].Mode = tmp, consensus.OpenRecover
	if own.written, err = copyTree(dir, tmp); err != nil {
		return own, err
	}
	err = Runner{Timeout: o.Timeout}.launch(ctx, spec, log, func(ctx context.Context, client consensus.Client) (err error) {
		if own.image, err = metadata.Export(ctx, client, consensus.Metadata, log); err == nil {
			own.extent = consensus.Extent{LastTerm: own.image.Term, LastIndex: own.image.Index}
		}
		return err
	})
	return own, err
}

// salvage reads a copy of a log, leaving the survivor's files untouched.
func salvage(s consensus.Salvager, cfg configs.Config, who survivor, log string) (_ survivor, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("read the metadata log of node %d in %s: %w", who.node, log, err)
		}
	}()
	options, err := json.Marshal(cfg.Consensus.Options)
	if err != nil {
		return who, err
	}
	tmp, err := os.MkdirTemp(filepath.Join(cfg.Node.DataDir, "consensus"), "salvage-*")
	if err != nil {
		return who, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(tmp)) }()
	if who.written, err = copyTree(log, tmp); err != nil {
		return who, err
	}
	remains, err := s.Salvage(tmp, options, consensus.Metadata)
	if err != nil {
		return who, err
	}
	who.extent = remains.Extent()
	who.image, err = metadata.Salvage(remains)
	if err = errors.Join(err, remains.Close()); err != nil {
		return who, err
	}
	if who.image.ClusterID != cfg.Cluster.ID {
		return who, fmt.Errorf("it belongs to cluster %q, not %q", who.image.ClusterID, cfg.Cluster.ID)
	}
	return who, nil
}

// copyTree copies the contents of from into the directory to, and returns the latest modification
// time of its files.
func copyTree(from, to string) (written time.Time, err error) {
	if from, err = filepath.EvalSymlinks(from); err != nil {
		return written, err
	}
	err = filepath.WalkDir(from, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(from, path)
		if err != nil {
			return err
		}
		target := filepath.Join(to, rel)
		switch {
		case d.IsDir() && (rel == "lost+found" || rel == ".snapshot"):
			return fs.SkipDir // the file system's own
		case d.IsDir():
			return os.MkdirAll(target, 0o700)
		case !d.Type().IsRegular():
			return nil // backends store only regular files
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		if info.ModTime().After(written) && !strings.HasPrefix(rel, "LOCK") {
			written = info.ModTime()
		}
		return copyFile(path, target)
	})
	return written, err
}

func copyFile(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = out.ReadFrom(in)
	return errors.Join(err, out.Close())
}

// furthest returns the survivor with the most up-to-date log, compared as in an election:
// by the last entry's term, then by its index.
func furthest(all []survivor) survivor {
	best := all[0]
	for _, s := range all[1:] {
		a, b := s.extent, best.extent
		if a.LastTerm > b.LastTerm || a.LastTerm == b.LastTerm && a.LastIndex > b.LastIndex {
			best = s
		}
	}
	return best
}
