package cluster

import (
	"bytes"
	"context"
	"io"
	"maps"
	"slices"
	"syscall"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/replication/loglet"
)

func (n topicNode) Stored() ([]string, error) { return n.m.groups.backends(), n.alive.Err() }

func (topicNode) OnStore(context.Context, string) bool { return false }

func (n topicNode) Groups(name string) (groups []loglet.StoredGroup, err error) {
	b := n.m.c.plan.backend(name)
	for _, id := range n.m.groups.list(b) {
		g := loglet.StoredGroup{ID: id}
		if dir, _ := n.m.groups.open(b, loglet.GroupSpec(id)); dir.labels != nil {
			g.Labels, err = loglet.DecodeLabels(dir.labels)
			if err != nil {
				return nil, err
			}
		}
		groups = append(groups, g)
	}
	return groups, nil
}

func (n topicNode) Label(name string, g consensus.GroupID, labels []loglet.Label) error {
	if err := n.checkRoom(); err != nil {
		return err
	}
	n.m.groups.label(name, g, loglet.EncodeLabels(labels))
	return nil
}

// checkRoom fails if the process cannot write a new file beside the backends' logs.
func (n topicNode) checkRoom() error {
	free, err := n.m.drive.Free(dataDir)
	if err != nil {
		return err
	}
	if free == 0 || n.m.groups.full.left() > 0 {
		return syscall.ENOSPC
	}
	return n.alive.Err()
}

func (n topicNode) Discard(name string) error {
	if err := n.alive.Err(); err != nil {
		return err
	}
	n.m.c.trace.add(n.m.String(), anyPartition, "discards its loglets on %s", name)
	removed := n.remove(name)
	for _, g := range slices.Sorted(maps.Keys(removed)) {
		n.m.auditDestroyed(g, removed[g])
	}
	return nil
}

// SetAside needs no room, because a real node renames the directory.
func (n topicNode) SetAside(name string) error {
	if err := n.alive.Err(); err != nil {
		return err
	}
	n.m.c.trace.add(n.m.String(), anyPartition, "sets aside its loglets on %s", name)
	n.m.groups.copyAside(name)
	n.remove(name)
	return nil
}

func (n topicNode) CopyAside(name string) error {
	if err := n.checkRoom(); err != nil {
		return err
	}
	n.m.c.trace.add(n.m.String(), anyPartition, "copies aside its loglets on %s", name)
	n.m.groups.copyAside(name)
	return nil
}

// remove takes a backend's directory out of use, and returns its groups.
func (n topicNode) remove(name string) map[consensus.GroupID]*directory {
	removed, ok := n.m.groups.discard(name)
	if !ok {
		n.m.c.history.violate(logsStayDiscarded, anyPartition, "%v discards the topics' directory of %s, which still runs", n.m, name)
	}
	return removed
}

func (n topicNode) Salvager(name string) loglet.Salvager {
	return func(g consensus.GroupID, sink loglet.Sink) error {
		dir, _ := n.m.groups.open(n.m.c.plan.backend(name), loglet.GroupSpec(g))
		if dir == nil || n.alive.Err() != nil {
			return consensus.ErrGroupNotFound
		}
		if n.m.groups.unusable.left() > 0 {
			return syscall.EIO
		}
		n.m.c.trace.add(n.m.String(), anyPartition, "salvages loglet %d on %s", g, name)
		left := remains{*dir}
		left.log = slices.Clone(dir.log)
		return loglet.Salvage(&left, sink)
	}
}

// remains implements consensus.Remains on a copy of a directory.
type remains struct{ directory }

func (r *remains) Extent() consensus.Extent {
	return consensus.Extent{Term: r.term, LastIndex: r.last().Index, LastTerm: r.last().Term, Committed: r.snapshot.Index, SnapshotIndex: r.snapshot.Index}
}

func (r *remains) Snapshot() (consensus.SnapshotMeta, io.ReadCloser, error) {
	if r.snapshot.Index == 0 {
		return r.snapshot, nil, consensus.ErrNoSnapshot
	}
	return r.snapshot, io.NopCloser(bytes.NewReader(r.image)), nil
}

func (r *remains) Read(from uint64) ([]consensus.Entry, error) {
	if from > r.last().Index {
		return nil, nil
	}
	return []consensus.Entry{r.at(from).Entry}, nil
}

func (r *remains) Close() error { return nil }
