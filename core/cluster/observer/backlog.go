package observer

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// maxBacklogBytes bounds the entries that wait for the Loader. The backlog can exceed it by one response.
const maxBacklogBytes = 4 << 20

// backlog holds the fetched snapshot and entries until the Loader has applied them.
type backlog struct {
	snapshot *encodedSnapshot // comes before entries
	entries  []consensus.Entry
	bytes    int
	end      uint64 // the last position fetched; it only grows
}

func (b *backlog) full() bool  { return b.bytes >= maxBacklogBytes }
func (b *backlog) empty() bool { return b.snapshot == nil && len(b.entries) == 0 }

// enqueue adds a snapshot or entries to the backlog. A snapshot replaces everything before it.
func (c *Client) enqueue(snapshot *encodedSnapshot, entries []consensus.Entry) {
	if snapshot == nil && len(entries) == 0 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isLocal() {
		return
	}
	b := &c.backlog
	if snapshot != nil {
		*b = backlog{snapshot: snapshot, end: snapshot.id.Index}
	}
	for _, e := range entries {
		b.entries, b.bytes, b.end = append(b.entries, e), b.bytes+entryHeader+len(e.Data), e.Index
	}
	select {
	case c.fetched <- struct{}{}:
	default: // the subscriber has a signal already
	}
}

// Subscribe implements consensus.Client for one subscriber, which must read the log without gaps.
func (c *Client) Subscribe(ctx context.Context, g consensus.GroupID, from uint64, handle func(consensus.Batch) error) error {
	for !c.isLocal() {
		entries, err := c.dequeue(from)
		if err != nil {
			return err
		}
		if len(entries) > 0 {
			from += uint64(len(entries))
			if err := handle(consensus.Batch{Entries: entries, Commit: from - 1}); err != nil {
				return err
			}
			continue
		}
		select {
		case <-c.fetched:
		case <-c.turnedLocal:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return c.local.Subscribe(ctx, g, from, handle)
}

// dequeue discards the entries before from, and returns the rest. They stay in the backlog, because
// the Loader stops in the middle of a batch at a hand-over, and then subscribes again.
func (c *Client) dequeue(from uint64) ([]consensus.Entry, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := &c.backlog
	switch {
	case b.snapshot != nil:
		return nil, consensus.ErrCompacted
	case from <= b.end-uint64(len(b.entries)) || from > b.end+1:
		return nil, fmt.Errorf("%w: an observer cannot subscribe at %d after fetching up to %d", consensus.ErrInvalidArgument, from, b.end)
	}
	for len(b.entries) > 0 && b.entries[0].Index < from {
		b.entries, b.bytes = b.entries[1:], b.bytes-entryHeader-len(b.entries[0].Data)
	}
	b.entries = slices.Clone(b.entries) // releases the discarded ones
	return slices.Clip(b.entries), nil
}

// Snapshot implements consensus.Client. An observer returns each snapshot once.
func (c *Client) Snapshot(ctx context.Context, g consensus.GroupID) (consensus.SnapshotMeta, io.ReadCloser, error) {
	if c.isLocal() {
		return c.local.Snapshot(ctx, g)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.backlog.snapshot
	if s == nil {
		return consensus.SnapshotMeta{}, nil, consensus.ErrNoSnapshot
	}
	c.backlog.snapshot = nil
	meta := consensus.SnapshotMeta{Index: s.id.Index, Term: s.id.Term, Format: metadata.SnapshotFormat, Size: uint64(len(s.data))}
	return meta, io.NopCloser(bytes.NewReader(s.data)), nil
}
