package repository

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"time"

	"github.com/quorate/quorate/core/storage/objectstore"
	"github.com/quorate/quorate/core/storage/remotelog"
	"github.com/quorate/quorate/protocol/record"
)

const (
	pageChunks      = 128
	maxTrailerBytes = 1 << 20
	// maxBlockBytes has room for the largest batch. It also bounds the blocks that all workers together have in memory.
	maxBlockBytes = 128 << 20
	downloadBytes = 2 << 20
)

// chunkName captures the folder and the owner.
var chunkName = regexp.MustCompile(`^(` + chunkFolder + `[0-9a-f]{32}/\d{1,10}/)\d{20}-([0-9a-f]{16})-[A-Z2-7]{26}\.chunk$`)

// Blocks supplies the content of a new chunk. Each call returns the next committed batches, or none when the chunk is
// finished. end is the offset up to which the chunk is complete so far.
type Blocks func() (batches []byte, end int64)

// Extend stores a chunk that continues c, and returns the longer chain. The first call of next must return an end after c.End.
func (l *Location) Extend(ctx context.Context, c Chain, next Blocks) (Chain, error) {
	t := &remotelog.Trailer{Folder: c.Folder, Start: c.Start, Gaps: true}
	t.Name, t.Base = fmt.Sprintf("%020d-%s-%.26s.chunk", c.End, l.owner, rand.Text()), c.End
	if c.Start < c.End {
		previous, err := l.trailer(ctx, c.Folder, c.Head, remotelog.Load)
		if err != nil {
			return c, err
		}
		t.Continue(previous, pageChunks)
	}
	// Detect a stalled store. The time spent in next does not count, because a throttle may make it long.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stalled := time.AfterFunc(remotelog.Patience(0), cancel)
	defer stalled.Stop()
	err := remotelog.Upload(ctx, l.store, t, func(int64) (batches []byte, _ error) {
		stalled.Stop()
		batches, t.End = next()
		stalled.Reset(remotelog.Patience(int64(len(batches)) + Workers*objectstore.PartBytes))
		return batches, nil
	})
	if err != nil {
		return c, err
	}
	c.Head, c.End = t.Ref, t.End
	return c, nil
}

// A loader is remotelog.Load or remotelog.LoadBlocks.
type loader func(context.Context, objectstore.Store, string, remotelog.Ref) (*remotelog.Trailer, error)

func (l *Location) trailer(ctx context.Context, folder string, ref remotelog.Ref, load loader) (*remotelog.Trailer, error) {
	name := folder + ref.Name
	if !chunkName.MatchString(name) || ref.TrailerBytes > maxTrailerBytes {
		return nil, &Fault{fmt.Sprintf("%.200s", name), ErrDamaged, "it is listed with an invalid name or size"}
	}
	t, err := load(ctx, l.store, folder, ref)
	return t, faultOf(name, err)
}

// Chunks returns the chunks of a chain in order. They cover it without a gap.
func (l *Location) Chunks(ctx context.Context, c Chain) (all []remotelog.Entry, _ error) {
	const limit = 1 << 20
	if c.Start == c.End {
		return nil, nil
	}
	load := func(ref remotelog.Ref) (*remotelog.Trailer, error) {
		return l.trailer(ctx, c.Folder, ref, remotelog.Load)
	}
	broken, end := &Fault{c.Folder + c.Head.Name, ErrDamaged, "its catalog does not match the point"}, c.Start
	for e, err := range (remotelog.Chain{Folder: c.Folder, Start: c.Start, Head: c.Head}).Walk(load, func(remotelog.Entry) bool { return true }) {
		if err != nil {
			return nil, err
		}
		if e.Base > end || e.Base < end && len(all) > 0 || len(all) == limit || !chunkName.MatchString(c.Folder+e.Name) {
			return nil, broken
		}
		all, end = append(all, e), e.End
	}
	if end != c.End {
		return nil, broken
	}
	return all, nil
}

// Present is like Chunks, but also checks that each chunk exists, has its size, and is not archived.
func (l *Location) Present(ctx context.Context, c Chain) ([]remotelog.Entry, error) {
	return l.present(ctx, c, archived)
}

// Readable is like Present, but accepts the archived chunks that the service has restored for a time.
func (l *Location) Readable(ctx context.Context, c Chain) ([]remotelog.Entry, error) {
	return l.present(ctx, c, func(name string) error { return faultOf(name, l.readAt(ctx, name, make([]byte, 1), 0)) })
}

func (l *Location) present(ctx context.Context, c Chain, checkArchived func(name string) error) ([]remotelog.Entry, error) {
	all, err := l.Chunks(ctx, c)
	if len(all) == 0 {
		return nil, err
	}
	stored, err := l.list(ctx, c.Folder, chunkName)
	for i := 0; i < len(all) && err == nil; i++ {
		if err = checkListed(stored, c.Folder, all[i]); errors.Is(err, ErrArchived) {
			err = checkArchived(c.Folder + all[i].Name)
		}
	}
	return all, err
}

func checkListed(stored map[string]objectstore.Object, folder string, e remotelog.Entry) error {
	switch o, exists := stored[folder+e.Name]; {
	case !exists:
		return &Fault{folder + e.Name, ErrMissing, ""}
	case o.Size != e.DataBytes+e.TrailerBytes:
		return &Fault{o.Name, ErrDamaged, fmt.Sprintf("it has %d bytes instead of %d", o.Size, e.DataBytes+e.TrailerBytes)}
	case o.Archived:
		return archived(o.Name)
	}
	return nil
}

// A Visitor receives validated batches in order, and the buffer that holds them. It may change both.
type Visitor func(batches []record.Batch, buffer []byte) error

// Read visits the batches of a chunk that overlap the offsets [from, upTo).
func (l *Location) Read(ctx context.Context, folder string, e remotelog.Entry, from, upTo int64, visit Visitor) error {
	if e.End <= from || e.Base >= upTo {
		return nil
	}
	t, err := l.trailer(ctx, folder, e.Ref, remotelog.LoadBlocks)
	if err != nil {
		return err
	}
	largest := int64(downloadBytes)
	for _, b := range t.Blocks {
		largest = max(largest, b.Size)
	}
	if t.Entry != e || largest > maxBlockBytes {
		return &Fault{folder + e.Name, ErrDamaged, "it does not match its catalog, or has too large a block"}
	}
	if err := l.memory.Acquire(ctx, largest); err != nil {
		return err
	}
	defer l.memory.Release(largest)
	for from = max(from, e.Base); from < min(upTo, e.End); {
		// No upper bound is passed, so that split sees every batch of the blocks.
		buffer, next, err := t.Download(ctx, l.store, from, math.MaxInt64, downloadBytes)
		if err != nil {
			return faultOf(folder+e.Name, err)
		}
		batches, err := split(buffer, from, next)
		if err != nil {
			return &Fault{folder + e.Name, ErrDamaged, err.Error()}
		}
		if err := visit(slices.DeleteFunc(batches, func(b record.Batch) bool { return b.BaseOffset() >= upTo }), buffer); err != nil {
			return err
		}
		from = next
	}
	return nil
}

// split returns the batches in buffer, and validates them as a broker would. The first may begin before from, because a
// log may start inside a batch.
func split(buffer []byte, from, upTo int64) (all []record.Batch, _ error) {
	for b, err := range record.Split(buffer) {
		if err == nil {
			err = record.Validate(b, record.Limits{AllowControl: true, AllowCompacted: true})
		}
		if err != nil {
			return nil, err
		}
		if b.BaseOffset() < 0 || b.BaseOffset() < from && len(all) > 0 || b.LastOffset() < from || b.LastOffset() >= upTo {
			return nil, fmt.Errorf("the batch at offset %d is out of order", b.BaseOffset())
		}
		if _, isMarker, err := b.Marker(); err != nil || b.IsControl() && !isMarker && !b.IsCopiedMarker() {
			return nil, fmt.Errorf("the control batch at offset %d is no transaction marker", b.BaseOffset())
		}
		all, from = append(all, b), b.LastOffset()+1
	}
	return all, nil
}
