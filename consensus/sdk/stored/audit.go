package stored

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/quorate/quorate/consensus"
)

// damage is a value that the log needs and the store lacks, as after a rule for expiry. Running hosts have applied it already.
type damage struct {
	why      error
	snapshot uint64 // a snapshot at this index or later makes the value unnecessary
}

// audit looks for missing values. Only a replica that starts reads old values, and by then it may be too late to replace them.
type audit struct {
	g     *group
	lists map[blobID][]chunk // the content of the lists that the last run has needed, which never changes
}

// run reports a missing value, and has the host replace it with a snapshot.
func (a *audit) run(ctx context.Context) error {
	log, view := a.g.log, a.g.view
	h, err := a.g.refresh(ctx)
	if err != nil {
		return err
	}
	p, err := log.readPointer(ctx) // after the head, which is never trimmed beyond the pointer
	if err != nil {
		return err
	}
	key, err := a.findMissing(ctx, h, p)
	if err != nil {
		return err
	}
	if key == "" {
		view.noteDamage(nil)
		return nil
	}
	// A newer snapshot lets a sweep delete what h and p refer to.
	if now, err := log.readPointer(ctx); err != nil || now != p {
		return err
	}
	if view.damageProblem() == nil {
		slog.Warn("a value is missing in the store; replacing it with a snapshot", "log", log.name(), "key", key)
		why := consensus.StoreDamaged.Wrap(fmt.Errorf("the value of %s is missing", key))
		view.noteDamage(&damage{why: why, snapshot: max(h.last, p.index, view.snapshotIndex()) + 1})
	}
	return nil
}

// findMissing returns a key that a starting replica would need and the store lacks, or "".
func (a *audit) findMissing(ctx context.Context, h *head, p pointer) (string, error) {
	log := a.g.log
	if p.index < h.snapshot {
		return log.prefix + snapshotName, nil
	}
	listed, err := log.list(ctx, log.prefix)
	if err != nil {
		return "", err
	}
	present := make(map[string]bool, len(listed))
	for _, key := range listed {
		present[key] = true
	}
	lists := map[blobID][]chunk{}
	needed := p.keys(log.prefix)
	for chunks := h.clone().chunks; len(chunks) > 0; chunks = chunks[1:] {
		c := chunks[0]
		if c.index <= p.index { // the snapshot covers it
			continue
		}
		needed = append(needed, c.keys(log.prefix)...)
		if c.level > 0 {
			lists[c.blobID], err = a.listedIn(ctx, c)
			if err != nil && !errors.Is(err, ErrMissing) { // the list's own keys show that
				return "", err
			}
			chunks = append(chunks, lists[c.blobID]...)
		}
	}
	a.lists = lists
	for _, key := range needed {
		if !present[key] {
			return key, nil
		}
	}
	return "", nil
}

func (a *audit) listedIn(ctx context.Context, list chunk) ([]chunk, error) {
	if known := a.lists[list.blobID]; known != nil {
		return known, nil
	}
	content, err := a.g.log.readChunk(ctx, list)
	return content.chunks, err
}
