package stored

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/consensus"
)

// Destroy releases the log. The last member to do so deletes it (rule E4).
func (g *group) Destroy() error {
	return g.end(func(ctx context.Context) error { return g.log.release(ctx, g.self) })
}

// Retire deletes a log that has ended.
func (g *group) Retire() error { return g.end(g.log.deleteHead) }

// end closes the group, and applies decide to its log. If the log has then ended, it deletes the rest. Every step may be repeated.
func (g *group) end(decide func(context.Context) error) error {
	g.close()
	g.writers.Wait() // or a key could appear after the others are gone
	ctx := context.Background()
	if err := decide(ctx); err != nil {
		return unreachable(err)
	}
	if err := g.log.clearIfEnded(ctx); err != nil {
		return unreachable(err)
	}
	return g.loss.forget()
}

// deleteHead ends the log. No leader can commit afterwards, because its write expects a version.
func (l *storedLog) deleteHead(ctx context.Context) error { return l.delete(ctx, l.prefix+headName) }

// release records that a replica has destroyed the log, and ends the log if all members have.
func (l *storedLog) release(ctx context.Context, replica uint64) error {
	h, err := l.readHead(ctx)
	if errors.Is(err, errNoLog) {
		return nil
	}
	if err != nil {
		return err
	}
	mark := func(replica uint64) string { return fmt.Sprint(l.prefix, releasedName, replica) }
	if _, err := l.put(ctx, l.timing.call, mark(replica), nil, ""); err != nil && !errors.Is(err, ErrConflict) {
		return err
	}
	keys, err := l.list(ctx, l.prefix)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(h.members, func(m consensus.Member) bool { return !slices.Contains(keys, mark(m.ReplicaID)) }) {
		return nil
	}
	return l.deleteHead(ctx)
}

// clearIfEnded deletes the keys of a log that has no head.
func (l *storedLog) clearIfEnded(ctx context.Context) error {
	// The list comes first, so that it has no key of a log that another member creates meanwhile.
	keys, err := l.list(ctx, l.prefix)
	if err != nil {
		return err
	}
	if _, err := l.readHead(ctx); !errors.Is(err, errNoLog) {
		return err
	}
	// A driver whose List ignores the prefix must not cost other logs their keys.
	keys = slices.DeleteFunc(keys, func(key string) bool { return !strings.HasPrefix(key, l.prefix) })
	return l.delete(ctx, keys...)
}
