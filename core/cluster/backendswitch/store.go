package backendswitch

import (
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/consensus"
)

// retireTimeout bounds the removal of a log from a store, during which the member follows no switch.
const retireTimeout = 10 * time.Second

// errLeftOver ends the trial of a log that had begun before this switch. The numbers go back if all disks do, and a store,
// unlike a directory, does not go back with them.
var errLeftOver = errors.New("its store already holds a log under this generation's number; the next attempt takes another number")

// Retirer is a Backend that can remove a log from an external store.
type Retirer interface {
	RetireGroup(ctx context.Context, g consensus.GroupID) error
}

// removeFromStore deletes the log of a generation that no member needs any more, if a store keeps it. Every member
// tries, so one that fails or is down leaves nothing behind.
func (m *member) removeFromStore(ctx context.Context, p *process) {
	backend := p.running()
	r, ok := backend.(Retirer)
	if !ok || !backend.Describe().OnStore() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, retireTimeout)
	defer cancel()
	if err := r.RetireGroup(ctx, consensus.Metadata); err != nil {
		m.l.log.Warn("cannot remove an unused metadata log from its store", "backend", p.Backend, "generation", p.Number, "error", err)
	}
}
