package cluster

import (
	"bytes"
	"io"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/replication/loglet"
)

func (n topicNode) Groups(name string) (groups []loglet.StoredGroup, _ error) {
	for _, id := range n.m.groups.list(n.m.c.plan.backend(name)) {
		groups = append(groups, loglet.StoredGroup{ID: id})
	}
	return groups, nil
}

// SetAside differs from Discard only in the trace, because no simulated operator reads a backend's log.
func (n topicNode) SetAside(name string) error {
	n.m.c.trace.add(n.m.String(), anyPartition, "sets aside its loglets on %s", name)
	return n.Discard(name)
}

func (n topicNode) CopyAside(name string) error {
	n.m.c.trace.add(n.m.String(), anyPartition, "copies aside its loglets on %s", name)
	return nil
}

func (n topicNode) Salvager(name string) loglet.Salvager {
	return func(g consensus.GroupID, sink loglet.Sink) error {
		dir, _ := n.m.groups.open(n.m.c.plan.backend(name), loglet.GroupSpec(g))
		if dir == nil || n.alive.Err() != nil {
			return consensus.ErrGroupNotFound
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
