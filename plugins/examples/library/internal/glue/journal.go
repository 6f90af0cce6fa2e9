package glue

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/logstore"
	"github.com/quorate/quorate/consensus/sdk/seglog"
)

// journal is a group's committed log, as the broker sees it. It has the library's indexes.
type journal struct {
	*logstore.Group
	id      uint64
	storage storage
	members []consensus.Member // empty if the group has no data
	written func(tail)         // called for each entry once it is durable

	mu   sync.Mutex // orders the writes, which come from the library and from peers
	tail tail       // includes queued writes
}

func openJournal(s storage, spec consensus.GroupSpec, written func(tail)) (*journal, error) {
	stored, err := s.Group(spec.ID, spec.Tuning)
	if err != nil {
		return nil, err
	}
	j := &journal{Group: stored, id: uint64(spec.ID), storage: s, written: written}
	last := j.Info().Last
	c, err := j.checkpointAt(last)
	if err != nil {
		stored.Close()
		return nil, fmt.Errorf("%w: read the end of the journal: %w", consensus.ErrStorageFailed, err)
	}
	j.members, j.tail = c.Members, tail{last, c.Header}
	j.Deliver(last)
	written(j.tail)
	return j, nil
}

func (j *journal) checkpointAt(index uint64) (c checkpoint, err error) {
	mark := j.Info().Mark
	meta, err := logstore.ParseMeta(mark)
	if err != nil || meta.Config == nil {
		return c, err
	}
	if err := json.Unmarshal(meta.Config, &c); err != nil || index == mark.Index {
		return c, err
	}
	found, err := j.storage.Log().Entries(j.id, index, index+1, 1)
	if err != nil {
		return c, err
	}
	c.Header, err = parseHeader(found[0].Data)
	return c, err
}

func (j *journal) end() tail {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.tail
}

// Apply implements Host.
func (j *journal) Apply(index uint64, command []byte) error {
	entries, err := j.end().entriesFor(index, command)
	if err != nil {
		return fmt.Errorf("apply entry %d of group %d: %w", index, j.id, err)
	}
	return j.append(context.Background(), entries)
}

// Sync implements Host.
func (j *journal) Sync() (uint64, error) {
	last := j.end().index
	return last, j.storage.Flush()
}

// append queues those of the entries that the journal lacks.
func (j *journal) append(ctx context.Context, entries []seglog.Entry) error {
	for _, e := range entries {
		h, err := parseHeader(e.Data)
		if err != nil {
			return err
		}
		size, next := int64(len(e.Data)), tail{e.Index, h}
		if err := j.storage.backlog.Acquire(ctx, size); err != nil {
			return err
		}
		queued := j.advance(next, logstore.Task{Entries: []seglog.Entry{e}, Done: func() {
			j.storage.backlog.Release(size)
			j.Deliver(next.index)
			j.written(next)
		}})
		if !queued {
			j.storage.backlog.Release(size)
		}
	}
	return nil
}

// advance queues a write that ends at next. It reports false if the journal already reaches that far.
func (j *journal) advance(next tail, write logstore.Task) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if next.index <= j.tail.index {
		return false
	}
	j.tail, write.Group, write.Sync = next, j.id, true
	j.storage.Submit(write)
	return true
}

// Read implements consensus.Group.
func (j *journal) Read(from uint64, maxBytes int) ([]consensus.Entry, uint64, <-chan struct{}, error) {
	return j.Group.Read(from, maxBytes, func(e seglog.Entry) consensus.Entry {
		return consensus.Entry{Index: e.Index, Term: e.Term, Internal: e.Type == typeInternal, Data: e.Data[headerBytes:]}
	})
}

// SaveSnapshot implements consensus.Group.
func (j *journal) SaveSnapshot(ctx context.Context, m consensus.SnapshotMeta, r io.Reader) error {
	err := j.Group.SaveSnapshot(ctx, m, r, func() (any, error) { return j.checkpointAt(m.Index) })
	if errors.Is(err, seglog.ErrCompacted) { // a peer's snapshot has overtaken this one
		return fmt.Errorf("%w: %w", consensus.ErrSnapshotStale, err)
	}
	return err
}
