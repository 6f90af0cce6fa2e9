package restore

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/ops/backup/clusterclient"
	"github.com/quorate/quorate/core/ops/backup/repository"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/protocol/adminrpc/backups"
)

// offsetsPerCall limits a backups.Group to as many offsets as a coordinator writes at once.
const offsetsPerCall = 200

// savedOffsets yields the offsets to restore, with their partitions.
func (r *run) savedOffsets(yield func(repository.Offset, *partition) bool) {
	r.offsetsIn(r.point)(yield)
}

// offsetsIn yields a point's offsets in the partitions to restore. A topic under another name gets none.
func (r *run) offsetsIn(point *repository.Point) iter.Seq2[repository.Offset, *partition] {
	partitions := map[string][]*partition{}
	for _, t := range r.unfinished() {
		if t.Name == t.From && point == r.point {
			partitions[t.Name] = t.parts
		} else if t.Name == t.From {
			partitions[t.Name] = t.parts[:len(t.in(point))]
		}
	}
	return func(yield func(repository.Offset, *partition) bool) {
		for _, o := range point.Offsets {
			if parts := partitions[o.Topic]; int(o.Partition) < len(parts) && !r.opts.SkipGroups.Match(o.Group) && !yield(o, parts[o.Partition]) {
				return
			}
		}
	}
}

// planGroups lists the groups to restore. It fails if one has members, because that group would not get its offsets,
// and might skip to the end of the restored topics. occupied are those that are due for settings, and are in use here.
func (r *run) planGroups(ctx context.Context) (occupied map[string]bool, _ error) {
	wanted := map[string]bool{}
	for o := range r.savedOffsets {
		wanted[o.Group] = true
	}
	r.Groups = slices.Sorted(maps.Keys(wanted))
	asked := maps.Clone(wanted)
	if r.opts.all() {
		for _, name := range r.original.ConfigNames(metadata.GroupResource) {
			asked[name] = true
		}
	}
	if len(asked) == 0 {
		return nil, nil
	}
	groups, err := clusterclient.Get(ctx, r.cluster, func(ctx context.Context) ([]*source.Group, error) {
		return r.cluster.Reader().Groups(ctx, func(name string) bool { return asked[name] }, false)
	})
	var active []string
	occupied = map[string]bool{}
	for _, g := range groups {
		if g.Active && wanted[g.Name] {
			active = append(active, g.Name)
		}
		occupied[g.Name] = g.Active || slices.ContainsFunc(g.Commits, func(c source.Commit) bool { return !r.restores(c.Topic) })
	}
	if len(active) > 0 {
		return occupied, fmt.Errorf("these groups have members, so their offsets cannot be restored: %s; stop their consumers, or leave the groups out with --skip-groups", strings.Join(active, ", "))
	}
	return occupied, err
}

// offsetsToCommit returns the saved offsets by group. A group with many offsets has several entries.
func (r *run) offsetsToCommit() (groups []backups.Group) {
	for o, p := range r.savedOffsets {
		if n := len(groups); n == 0 || groups[n-1].Name != o.Group || len(groups[n-1].Offsets) == offsetsPerCall {
			groups = append(groups, backups.Group{Name: o.Group, Share: o.Share})
		}
		// An offset outside the log would make the consumer reset, by default to the end.
		g, offset := &groups[len(groups)-1], min(max(o.Offset, p.saved.Start), p.end)
		g.Offsets = append(g.Offsets, backups.Position{Topic: p.topic.created.ID, Partition: p.number, Offset: offset, Metadata: o.Metadata})
	}
	return groups
}

func (r *run) commitOffsets(ctx context.Context) error {
	var moved []string
	for some := range slices.Chunk(r.offsetsToCommit(), perCall) {
		names, err := clusterclient.Call(ctx, r.cluster, backups.Commit, some)
		if err != nil {
			return fmt.Errorf("restore the groups' offsets: %w", err)
		}
		moved = append(moved, names...)
	}
	if len(moved) > 0 {
		return fmt.Errorf("these groups have begun to consume, so their offsets were not restored: %s; stop their consumers and delete the unfinished topics, or leave the groups out with --skip-groups",
			strings.Join(slices.Compact(moved), ", "))
	}
	return nil
}
