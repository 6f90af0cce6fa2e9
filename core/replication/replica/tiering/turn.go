package tiering

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/remotelog"
	"github.com/quorate/quorate/protocol"
)

// errOutdated means that the leadership or the pointer has changed since a turn began. That is no failure.
var errOutdated = errors.New("the partition has changed meanwhile")

// A turn is the snapshot on which a leader bases one decision. Its image shows the leader's own epoch, so its pointer
// includes every move by an earlier leader.
type turn struct {
	*partition
	replica Replica
	img     *metadata.Image
	pointer metadata.Tier // Off if there is none
	birth   int64
	now     time.Time // for pauses within this process
	date    time.Time // the cluster's time, for what is stored
	reached time.Time // the cluster's time, by which records expire
	load    remotelog.Loader
	attempt remotelog.Name // of the chunk that it has begun to upload, or zero
}

// begin returns nil unless this broker leads.
func (p *partition) begin(ctx context.Context) *turn {
	r, ok := p.owner.Replica()
	img := p.Images.Current()
	part := img.Partition(p.key.Topic, p.key.Partition)
	if !ok || !r.Leads || part == nil || part.Leader != p.ID || part.LeaderEpoch != r.LeaderEpoch {
		return nil
	}
	pointer := cmp.Or(img.Tier(p.key.Topic, p.key.Partition), &metadata.Tier{Off: true})
	return &turn{
		partition: p, replica: r, img: img, pointer: *pointer, birth: part.Birth,
		now: time.Now(), date: p.Clock.Now(), reached: p.Clock.Reached(), load: p.loader(ctx),
	}
}

// replicas returns the partition's brokers, with this one first.
func (t *turn) replicas() []int32 {
	others := slices.DeleteFunc(slices.Clone(t.img.Partition(t.key.Topic, t.key.Partition).Replicas), func(id int32) bool { return id == t.ID })
	return append([]int32{t.ID}, others...)
}

// restored reports whether the pointer is from another era, as after a restore, and so may be behind the store.
func (t *turn) restored() bool { return !t.pointer.Off && t.pointer.Era != t.img.TierEra() }

// check returns errOutdated if a commit can no longer succeed.
func (t *turn) check() error {
	r, ok := t.owner.Replica()
	if !ok || !r.Leads || r.LeaderEpoch != t.replica.LeaderEpoch || r.Pointer != nil && r.Pointer.Version > t.pointer.Version {
		return errOutdated
	}
	return nil
}

// commit asks the controller to replace the pointer.
func (t *turn) commit(ctx context.Context, next metadata.Tier) error {
	err := t.commits.send(ctx, metadata.TierMove{TierKey: t.key, LeaderEpoch: t.replica.LeaderEpoch, Base: t.pointer.Version, To: next})
	if err != nil {
		return fmt.Errorf("ask the controller to record the tiered offsets: %w", err)
	}
	if p := t.Images.Current().Tier(t.key.Topic, t.key.Partition); p == nil || p.Version != next.Version || p.Chunk != next.Chunk || p.Start < next.Start {
		return errOutdated
	}
	return nil
}

// raiseAttempts bounds how often RaiseStart starts over because an upload came first.
const raiseAttempts = 8

// RaiseStart records that the records before a committed offset are deleted, if the partition is tiered. It needs the
// controller, but not the store. The error is a *protocol.Error that clients retry.
func (t *Task) RaiseStart(ctx context.Context, offset int64) error {
	err := errOutdated
	for n := 0; n < raiseAttempts && errors.Is(err, errOutdated); n++ {
		now := t.begin(ctx)
		if now == nil || now.replica.Withheld || now.restored() || offset > now.replica.Committed {
			return protocol.Errorf(protocol.NotLeaderOrFollower, "this broker does not lead the partition, or has only just begun to")
		}
		err = now.raiseStart(ctx, offset)
	}
	if err != nil {
		return protocol.Errorf(protocol.RequestTimedOut, "cannot delete tiered records: %v", err)
	}
	return nil
}

func (t *turn) raiseStart(ctx context.Context, offset int64) error {
	switch p, l := t.pointer, t.replica.Log; {
	case p.Off && t.replica.Policy.Enabled && offset > l.Start():
		return t.commit(ctx, emptyAt(p.Version+1, offset, l.EpochAt(offset-1)))
	case !p.Off && offset > p.Start:
		return t.commit(ctx, withStart(p, offset, l))
	}
	return nil
}
