package tiering

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/remotelog"
	"github.com/quorate/quorate/protocol/record"
)

// A cut tells a restore which transactions are complete in the store: those that were decided up to a certain time. All
// markers of a transaction carry that time. Every partition must have been uploaded that far, because only the lost disks
// knew which partitions a transaction wrote to.
type cut struct {
	until int64           // in milliseconds, inclusive
	open  map[int64]int64 // a further limit for each producer with an open transaction at the end of a partition
}

// includes reports whether the store has all of a marker's transaction.
func (c *cut) includes(marker record.Batch) bool {
	until, open := c.open[marker.ProducerID()]
	return marker.FirstTimestamp() <= c.until && (!open || marker.FirstTimestamp() <= until)
}

// earliest returns the time up to which the cut includes every transaction.
func (c *cut) earliest() int64 {
	all := c.until
	for _, until := range c.open {
		all = min(all, until)
	}
	return all
}

// extend advances a partition's cut to one of its markers. Any transaction that was decided earlier has its records before
// that marker.
func (c *cut) extend(marker record.Batch) {
	c.until = max(c.until, marker.FirstTimestamp())
	if until, ok := c.open[marker.ProducerID()]; ok {
		c.open[marker.ProducerID()] = max(until, marker.FirstTimestamp())
	}
}

func (c *cut) intersect(other cut) {
	c.until = min(c.until, other.until)
	for id, until := range other.open {
		if ours, ok := c.open[id]; !ok || until < ours {
			c.open[id] = until
		}
	}
}

// cutFinder finds the cut of the partitions that a restore has found on no disk. It reads only objects of the restored
// era, so every broker finds the same one.
type cutFinder struct {
	*shared
	busy chan struct{} // a semaphore of size 1 that guards the fields below

	era, birth int64
	found      *cut
}

func (f *cutFinder) find(ctx context.Context, era, birth int64) (_ *cut, err error) {
	select {
	case f.busy <- struct{}{}:
		defer func() { <-f.busy }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if f.found == nil || f.era != era || f.birth != birth {
		f.era, f.birth = era, birth
		f.found, err = f.search(ctx)
	}
	return f.found, err
}

func (f *cutFinder) search(ctx context.Context) (*cut, error) {
	horizon, ok, err := f.lastHorizon(ctx, f.era)
	if err != nil {
		return nil, err
	}
	all := &cut{math.MaxInt64, map[int64]int64{}}
	if !ok { // the markers of one transaction may differ in their timestamps, so a cut could split it
		return all, nil
	}
	img := f.Images.Current()
	keys := slices.DeleteFunc(tieredIn(img), func(k metadata.TierKey) bool {
		return img.Partition(k.Topic, k.Partition).Birth != f.birth || img.Tier(k.Topic, k.Partition).Off
	})
	cuts := make([]cut, len(keys))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(f.cfg.Readers)
	for i, k := range keys {
		cuts[i] = cut{horizon, map[int64]int64{}}
		g.Go(func() error {
			if err := f.survey(ctx, &partition{shared: f.shared, folder: remotelog.Folder(k.Topic, k.Partition)}, &cuts[i]); !isLost(err) {
				return err
			}
			return nil // its leader reports the loss
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	for _, c := range cuts {
		all.intersect(c)
	}
	return all, nil
}

// survey computes one partition's cut. c must start at the horizon.
func (f *cutFinder) survey(ctx context.Context, p *partition, c *cut) error {
	head, uploaded, err := f.newest(ctx, p)
	if err != nil || head == nil {
		return err
	}
	producers, err := transactionalIn(head, time.Now())
	if err != nil || len(producers) == 0 {
		return err
	}
	for _, x := range producers {
		if x.CurrentTxnFirst >= 0 {
			c.open[x.ID] = min(c.until, uploaded.UnixMilli()) - f.longestLag().Milliseconds() // it was decided after the chunk's last record
		}
	}
	var recent []remotelog.Entry
	load := func(ref remotelog.Ref) (*remotelog.Trailer, error) { return p.loadTrailer(ctx, ref) }
	chain := remotelog.Chain{Folder: p.folder, Start: head.Start, Head: head.Ref, Catalog: head}
	for e, err := range chain.Walk(load, func(e remotelog.Entry) bool { return e.MaxTime > c.earliest() }) {
		if err != nil {
			return err
		}
		recent = append(recent, e)
	}
	for _, e := range slices.Backward(recent) {
		if err := p.extendCut(ctx, e, c); err != nil {
			return err
		}
	}
	return nil
}

// newest returns the trailer of the restored era's last readable chunk, or nil.
func (f *cutFinder) newest(ctx context.Context, p *partition) (_ *remotelog.Trailer, uploaded time.Time, _ error) {
	chunks, err := p.list(ctx, math.MaxInt64)
	if err != nil {
		return nil, uploaded, err
	}
	chunks = slices.DeleteFunc(chunks, func(c listed) bool { return !f.isRestored(c.Era, f.era) })
	slices.SortFunc(chunks, newerFirst)
	for _, c := range chunks {
		head, err := retryDamaged(func() (*remotelog.Trailer, error) { return remotelog.LoadListed(ctx, f.Store, c.object) })
		if !isLost(err) {
			return head, c.object.Modified, err
		}
	}
	return nil, uploaded, nil
}

func newerFirst(a, b listed) int {
	return cmp.Or(cmp.Compare(b.LeaderEpoch, a.LeaderEpoch), cmp.Compare(b.Version, a.Version), cmp.Compare(b.End, a.End))
}

// extendCut advances a cut to the markers in a chunk. It reads backwards, so that it can skip most blocks.
func (p *partition) extendCut(ctx context.Context, e remotelog.Entry, c *cut) error {
	if e.MaxTime <= c.earliest() {
		return nil
	}
	t, err := p.loadTrailer(ctx, e.Ref)
	if err != nil {
		return err
	}
	for i, block := range slices.Backward(t.Blocks) {
		if block.MaxTime <= c.earliest() {
			continue
		}
		from := t.Base
		if i > 0 {
			from = t.Blocks[i-1].End
		}
		for b, err := range p.batchesIn(ctx, t, from, block.End) {
			if err != nil {
				return err
			}
			if b.IsControl() && b.HasProducerID() {
				c.extend(b)
			}
		}
	}
	return nil
}
