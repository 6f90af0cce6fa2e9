package replicated

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"

	"github.com/quorate/quorate/consensus/sdk/logstore"
	"github.com/quorate/quorate/consensus/sdk/peers"
)

// receiver decodes what the transport delivers, on the transport's goroutines, and queues it for the loop.
type receiver[M any] struct {
	algorithm Algorithm[M] // called only from the loop
	inbox     *inbox
	link      *peers.Link
	store     *logstore.Store
	stored    *logstore.Group
	logger    *slog.Logger
}

var _ peers.RemovalHandler = (*receiver[struct{}])(nil)

// Receive implements peers.Handler. It holds the sender back while the loop or the disk is far behind.
func (r *receiver[M]) Receive(ctx context.Context, from uint64, data []byte) error {
	body, entries, err := decode[M](data)
	if err != nil {
		return err
	}
	if r.logger.Enabled(ctx, slog.LevelDebug) {
		r.logger.Debug("message received", "from", from, "body", fmt.Sprintf("%+v", body), "entries", len(entries))
	}
	if len(entries) > 0 {
		if err := r.store.AwaitRoom(ctx); err != nil {
			return err
		}
	}
	room, err := r.link.Reserve(ctx, from, len(data))
	if err != nil {
		return err
	}
	if !r.inbox.call(func(l *loop) {
		room.Release()
		if !l.stopped() {
			r.algorithm.Receive(from, body, entries)
		}
	}) {
		room.Release()
	}
	return nil
}

func decode[M any](data []byte) (body M, _ []Entry, _ error) {
	m, err := parseMessage(data)
	if err != nil {
		return body, nil, err
	}
	if err := json.Unmarshal(m.body, &body); err != nil {
		return body, nil, fmt.Errorf("%w: %w", errMalformed, err)
	}
	return body, m.entries, nil
}

// Unreachable implements peers.Handler. An algorithm must cope with losses that are not reported, so it is not told.
func (*receiver[M]) Unreachable(uint64) {}

// Gone implements peers.Handler.
func (r *receiver[M]) Gone(peer uint64) {
	r.inbox.call(func(l *loop) {
		if !l.stopped() {
			l.algorithm.Gone(peer)
		}
	})
}

// Removed implements peers.RemovalHandler. A replica whose log has reached that configuration knows better itself.
func (r *receiver[M]) Removed(_, index uint64) {
	r.inbox.call(func(l *loop) { l.members.told = l.members.told || index > l.members.settled.Index })
}
