package stored

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/consensus"
)

// storedLog reads and writes the keys of one log. Besides a cache of chunks, it has no state.
type storedLog struct {
	*client
	prefix string
	cache  cache
}

// name is how messages call the log.
func (l *storedLog) name() string { return strings.TrimSuffix(l.prefix, "/") }

func (l *storedLog) readHead(ctx context.Context) (*head, error) {
	key := l.prefix + headName
	content, version, err := l.get(ctx, l.timing.head, key)
	if errors.Is(err, ErrMissing) {
		return nil, fmt.Errorf("%w %s", errNoLog, l.name())
	}
	if err != nil {
		return nil, err
	}
	h, err := decodeHead(content)
	if err != nil {
		return nil, unreadable(key, err)
	}
	h.version = version
	return h, nil
}

// replaceHead commits next if the store still has old. It completes next, which must not be published yet.
func (l *storedLog) replaceHead(ctx context.Context, limit time.Duration, old, next *head) (err error) {
	next.counter = old.counter + 1
	next.version, err = l.put(ctx, limit, l.prefix+headName, next.encode(), old.version)
	return err
}

func (l *storedLog) readPointer(ctx context.Context) (pointer, error) {
	key := l.prefix + snapshotName
	content, version, err := l.get(ctx, l.timing.call, key)
	if errors.Is(err, ErrMissing) {
		return pointer{}, nil
	}
	if err != nil {
		return pointer{}, err
	}
	p, err := decodePointer(content)
	if err != nil {
		return pointer{}, unreadable(key, err)
	}
	p.version = version
	return p, nil
}

// spill moves the tail of next into a chunk, and a full list of its chunks into another. The chunks become part of the log
// only when next is committed.
func (l *storedLog) spill(ctx context.Context, next *head) error {
	c, err := l.writeChunk(ctx, 0, next.last, next.term, chunkContent{entries: next.tail})
	if err != nil {
		return err
	}
	next.chunks = append(next.chunks, c)
	next.tail = nil
	for at := next.fullList(); at >= 0; at = next.fullList() {
		listed := next.chunks[at : at+listLength]
		newest := listed[listLength-1]
		list, err := l.writeChunk(ctx, newest.level+1, newest.index, next.term, chunkContent{chunks: listed})
		if err != nil {
			return err
		}
		next.chunks = slices.Concat(next.chunks[:at], []chunk{list}, next.chunks[at+listLength:])
	}
	return nil
}

func (l *storedLog) writeChunk(ctx context.Context, level, last, term uint64, content chunkContent) (chunk, error) {
	id := blobID{kind: chunkKind, index: last, term: term, nonce: rand.Uint64()}
	b, err := l.putBlob(ctx, l.prefix, blob{blobID: id}, content.encode())
	if err != nil {
		return chunk{}, err
	}
	l.cache.add(id, content) // the leader's own host reads it next
	return chunk{blob: b, level: level}, nil
}

func (l *storedLog) readChunk(ctx context.Context, c chunk) (chunkContent, error) {
	if content, ok := l.cache.get(c.blobID); ok {
		return content, nil
	}
	encoded, err := l.getBlob(ctx, l.prefix, c.blob)
	if err != nil {
		return chunkContent{}, err
	}
	content, err := decodeChunk(c, encoded)
	if err != nil {
		return chunkContent{}, unreadable(c.key(l.prefix, 0), err)
	}
	l.cache.add(c.blobID, content)
	return content, nil
}

// entriesFrom returns the entry at index, which h must keep, and those that are stored together with it after it.
func (l *storedLog) entriesFrom(ctx context.Context, h *head, index uint64) ([]consensus.Entry, error) {
	content := chunkContent{entries: h.tail, chunks: h.chunks}
	for len(content.entries) == 0 || index < content.entries[0].Index {
		at := slices.IndexFunc(content.chunks, func(c chunk) bool { return c.index >= index })
		if at < 0 {
			return nil, fmt.Errorf("the log %s has no chunk for entry %d: %w", l.name(), index, errDamaged)
		}
		var err error
		content, err = l.readChunk(ctx, content.chunks[at])
		if err != nil {
			return nil, err
		}
	}
	return content.entries[index-content.entries[0].Index:], nil
}
