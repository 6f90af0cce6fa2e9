package observer

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
)

const (
	// maxCachedSnapshots lets slow readers finish one snapshot while others begin the next.
	maxCachedSnapshots = 2
	// snapshotLinger is how long a source keeps a snapshot that no observer reads.
	snapshotLinger = 30 * time.Second
	// maxSnapshotBytes bounds what an observer accepts. A million partitions take about 60 MiB.
	maxSnapshotBytes = 1 << 30
)

// snapshotCache holds a source's encoded images, so that observers that start together share one.
type snapshotCache struct {
	mu     sync.Mutex
	cached []*snapshot // oldest first
}

type snapshot struct {
	index  uint64
	encode func() (encodedSnapshot, error) // does the work once
	expiry *time.Timer
}

type encodedSnapshot struct {
	id   snapshotID
	data []byte
}

// read returns the piece of a snapshot that starts at resume. If resume is nil or its snapshot has expired, it returns the
// first piece of a snapshot that is ahead of position.
func (s *snapshotCache) read(tail *metadata.Tail, position uint64, resume *piece) (*piece, []byte, error) {
	e, err := s.choose(tail, position, resume).encode()
	if err != nil {
		return nil, nil, fmt.Errorf("encode a metadata snapshot: %w", err)
	}
	at := &piece{snapshotID: e.id}
	if resume != nil && resume.snapshotID == e.id && resume.Offset > 0 && resume.Offset < len(e.data) {
		at.Offset = resume.Offset
	}
	return at, e.data[at.Offset:min(at.Offset+pieceBytes, len(e.data))], nil
}

func (s *snapshotCache) choose(tail *metadata.Tail, position uint64, resume *piece) *snapshot {
	s.mu.Lock()
	defer s.mu.Unlock()
	at := slices.IndexFunc(s.cached, func(c *snapshot) bool { return resume != nil && c.index == resume.Index })
	if at < 0 {
		at = slices.IndexFunc(s.cached, func(c *snapshot) bool {
			_, continued := tail.After(c.index, 0)
			return continued && c.index > position
		})
	}
	if at >= 0 {
		s.cached[at].expiry.Reset(snapshotLinger)
		return s.cached[at]
	}
	img, _ := tail.Image()
	fresh := &snapshot{index: img.Index, encode: sync.OnceValues(func() (encodedSnapshot, error) { return encode(img) })}
	fresh.expiry = time.AfterFunc(snapshotLinger, func() { s.drop(fresh) })
	if len(s.cached) == maxCachedSnapshots {
		s.cached[0].expiry.Stop()
		s.cached = slices.Delete(s.cached, 0, 1)
	}
	s.cached = append(s.cached, fresh)
	return fresh
}

func (s *snapshotCache) drop(old *snapshot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cached = slices.DeleteFunc(s.cached, func(c *snapshot) bool { return c == old })
}

func encode(img *metadata.Image) (encodedSnapshot, error) {
	var out bytes.Buffer
	if err := img.WriteSnapshot(&out); err != nil {
		return encodedSnapshot{}, err
	}
	id := snapshotID{Index: img.Index, Term: img.Term, Size: out.Len(), Checksum: crc32.ChecksumIEEE(out.Bytes())}
	return encodedSnapshot{id, out.Bytes()}, nil
}

// download is a snapshot that an observer is receiving. The zero value means that none is in progress.
type download encodedSnapshot

// resume returns where the next piece starts, or nil if no download is in progress.
func (d *download) resume() *piece {
	if len(d.data) == 0 {
		return nil
	}
	return &piece{d.id, len(d.data)}
}

// add appends a piece, and returns the snapshot once it is complete.
func (d *download) add(at piece, data []byte) (*encodedSnapshot, error) {
	if at.Offset == 0 {
		*d = download{id: at.snapshotID}
	}
	switch {
	case at.Size > maxSnapshotBytes:
		return nil, fmt.Errorf("its snapshot has %d bytes, and the limit is %d", at.Size, maxSnapshotBytes)
	case at.snapshotID != d.id || at.Offset != len(d.data) || len(data) == 0 || len(data) > at.Size-at.Offset:
		return nil, errors.New("it sent another piece of a snapshot than the one asked for")
	}
	if d.data = append(d.data, data...); len(d.data) < d.id.Size {
		return nil, nil
	}
	whole := encodedSnapshot(*d)
	*d = download{}
	if crc32.ChecksumIEEE(whole.data) != whole.id.Checksum {
		return nil, errors.New("its snapshot has the wrong checksum")
	}
	return &whole, nil
}
