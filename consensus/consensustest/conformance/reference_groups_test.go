package conformance_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
)

// groupsMutation is a bug that shows only when a backend carries topics.
type groupsMutation struct {
	needsMetadata  bool // no group opens before the metadata group
	shortIDs       bool // snapshots are looked up by the low 32 bits of a group's id
	keepsDestroyed bool // Destroy only closes
	destroysAll    bool // Destroy deletes the data of the other groups too
	damagesLarge   bool // one replica delivers large entries with a wrong last byte
	idlePins       bool // the shared log is freed only while no other group has entries in it
	capsLog        bool // a leader keeps 16 entries, snapshot or not
	starvesQuiet   bool // small proposals wait until large ones cease
	deposesQuiet   bool // large proposals cost the other groups their leaders
}

// manyGroups is the reference with several groups, each of which is a cluster of its own.
type manyGroups struct {
	*reference
	wrong     groupsMutation
	lastLarge atomic.Int64 // when the last large proposal arrived, in Unix nanoseconds
	destroyed sync.Map     // of *disk
}

func (r *manyGroups) New() consensus.Backend { return &groupHolder{r: r} }

// groupHolder is one process of manyGroups.
type groupHolder struct {
	r     *manyGroups
	start consensus.StartConfig

	mu     sync.Mutex
	groups []*heldGroup
}

func (b *groupHolder) Describe() consensus.Description {
	d := b.r.reference.New().Describe()
	d.Capabilities, d.Limits.MaxGroups = []consensus.Capability{consensus.CapMultiGroup}, 64
	return d
}

func (b *groupHolder) Validate(json.RawMessage) []consensus.Diagnostic { return nil }
func (b *groupHolder) BoundPeerAddress() string                        { return "127.0.0.1:1" }

func (b *groupHolder) Start(_ context.Context, cfg consensus.StartConfig) error {
	b.start = cfg
	return nil
}

func (b *groupHolder) all() []*heldGroup {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.groups)
}

func (b *groupHolder) clusterOf(id consensus.GroupID) string {
	return fmt.Sprintf("%s/%d", b.start.ClusterID, id)
}

func (b *groupHolder) OpenGroup(ctx context.Context, spec consensus.GroupSpec) (consensus.Group, error) {
	if b.r.wrong.needsMetadata && spec.ID != consensus.Metadata && len(b.all()) == 0 {
		return nil, fmt.Errorf("%w: the metadata group is not open", consensus.ErrInvalidArgument)
	}
	cfg := b.start
	cfg.ClusterID = b.clusterOf(spec.ID)
	g := &heldGroup{replica: &replica{r: b.r.reference}, holder: b}
	if err := g.Start(ctx, cfg); err != nil {
		return nil, err
	}
	if _, gone := b.r.destroyed.Load(g.stored()); gone && spec.Mode == consensus.OpenRecover {
		return nil, consensus.ErrGroupNotFound
	}
	if _, err := g.OpenGroup(ctx, spec); err != nil {
		return nil, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.groups = append(b.groups, g)
	return g, nil
}

func (b *groupHolder) Stop(ctx context.Context) (err error) {
	for _, g := range b.all() {
		err = errors.Join(err, g.Stop(ctx))
	}
	return err
}

// sharedLog is the file that stands for the space that the groups take. Only the mutation idlePins writes it.
func (b *groupHolder) sharedLog() string { return filepath.Join(b.start.DataDir, "log") }

// heldGroup is one group of a groupHolder.
type heldGroup struct {
	*replica
	holder *groupHolder
}

func (g *heldGroup) stored() *disk {
	g.c.mu.Lock()
	defer g.c.mu.Unlock()
	return g.c.disks[g.id]
}

func (g *heldGroup) Destroy() error {
	r := g.holder.r
	for _, other := range g.holder.all() {
		if other == g && !r.wrong.keepsDestroyed || r.wrong.destroysAll {
			r.destroyed.Store(other.stored(), true)
		}
	}
	return g.Close()
}

func (g *heldGroup) Propose(term uint64, data []byte, done func(consensus.Result)) {
	r, large := g.holder.r, len(data) > 64<<10
	if large {
		r.lastLarge.Store(time.Now().UnixNano())
	}
	switch {
	case r.wrong.starvesQuiet && !large:
		go func() {
			for time.Since(time.Unix(0, r.lastLarge.Load())) < 3*time.Second { // longer than any pause of a slow machine
				time.Sleep(time.Millisecond)
			}
			g.replica.Propose(term, data, done)
		}()
		return
	case r.wrong.deposesQuiet && large:
		g.deposeOthers()
	case r.wrong.idlePins:
		if err := appendTo(g.holder.sharedLog(), data); err != nil {
			go done(consensus.Result{Outcome: consensus.Rejected, Err: err})
			return
		}
	}
	g.replica.Propose(term, data, done)
	if r.wrong.capsLog {
		g.c.mu.Lock()
		defer g.c.mu.Unlock()
		if d := g.c.disks[g.id]; len(d.entries) > 16 {
			d.entries, d.first = d.entries[1:], d.first+1
		}
	}
}

func (g *heldGroup) deposeOthers() {
	for _, other := range g.holder.all() {
		if other != g {
			other.c.mu.Lock()
			other.c.leader = 0
			other.c.settle()
			other.c.mu.Unlock()
		}
	}
}

func appendTo(path string, data []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Close())
}

func (g *heldGroup) SaveSnapshot(ctx context.Context, m consensus.SnapshotMeta, r io.Reader) error {
	err := g.replica.SaveSnapshot(ctx, m, r)
	pinned := slices.ContainsFunc(g.holder.all(), func(other *heldGroup) bool {
		s := other.Status()
		return other != g && s.LastIndex >= s.FirstIndex
	})
	if err != nil || pinned {
		return err
	}
	return os.RemoveAll(g.holder.sharedLog())
}

func (g *heldGroup) Snapshot(ctx context.Context) (consensus.SnapshotMeta, io.ReadCloser, error) {
	if g.holder.r.wrong.shortIDs {
		g.r.mu.Lock()
		other := &heldGroup{replica: &replica{c: g.r.clusters[g.holder.clusterOf(g.spec.ID&(1<<32-1))], id: g.id}}
		g.r.mu.Unlock()
		if other.stored() != nil {
			return other.replica.Snapshot(ctx)
		}
	}
	return g.replica.Snapshot(ctx)
}

func (g *heldGroup) Read(from uint64, maxBytes int) ([]consensus.Entry, uint64, <-chan struct{}, error) {
	entries, commit, next, err := g.replica.Read(from, maxBytes)
	for i, e := range entries {
		if g.holder.r.wrong.damagesLarge && g.id == 2 && len(e.Data) == 1<<20 {
			entries[i].Data = slices.Clone(e.Data)
			entries[i].Data[len(e.Data)-1]++
		}
	}
	return entries, commit, next, err
}
