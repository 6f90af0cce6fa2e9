package tiering

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/remotelog"
)

// stallTime is how long an upload may make no progress. The store may be sending a buffered part meanwhile.
const stallTime = 2 * time.Minute

var errStalled = fmt.Errorf("the store has taken no bytes for %s", stallTime)

func (t *turn) newName(end, version int64) (remotelog.Name, error) {
	era, err := t.ownership.uploadEra(t.img)
	return remotelog.Name{End: end, LeaderEpoch: t.replica.LeaderEpoch, Version: version, Era: era, Random: rand.Uint64()}, err
}

// newTrailer returns the trailer of a chunk that lists no others.
func (p *partition) newTrailer(name remotelog.Name, base, birth int64) *remotelog.Trailer {
	entry := remotelog.Entry{Name: name.String(), Base: base, End: name.End, Newest: p.Clock.Now().UnixMilli()}
	return &remotelog.Trailer{Entry: entry, Folder: p.folder, Birth: birth, Start: base}
}

func noBatches(int64) ([]byte, error) { return nil, nil }

// put is remotelog.Upload with a limit on stalls. After a failure it deletes the chunk, which may have been stored anyway.
func (p *partition) put(ctx context.Context, trailer *remotelog.Trailer, source remotelog.Source) error {
	moving, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stalled := time.AfterFunc(stallTime, func() { cancel(errStalled) })
	defer stalled.Stop()
	err := remotelog.Upload(moving, p.Store, trailer, func(from int64) ([]byte, error) {
		stalled.Reset(stallTime)
		return source(from)
	})
	if err != nil {
		err = errors.Join(err, context.Cause(moving))
		p.discard(ctx, trailer.Name)
	}
	return err
}

// readBack checks that the store returns the trailer of a new chunk. It discards a chunk that is lost.
func (p *partition) readBack(ctx context.Context, c metadata.TierChunk) error {
	_, err := p.loadTrailer(ctx, remotelog.Ref(c))
	if isLost(err) {
		p.discard(ctx, c.Name)
	}
	return err
}

// discard deletes a chunk that the controller has never heard of, so that repeated failures do not fill the store.
func (p *partition) discard(ctx context.Context, name string) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if err := p.Store.Delete(ctx, p.folder+name); err != nil {
		p.logger.Debug("leaving a failed upload to the sweep", "error", err)
	}
}
