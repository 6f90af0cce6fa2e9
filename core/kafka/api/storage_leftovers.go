package api

import (
	"context"

	"github.com/quorate/quorate/protocol/adminrpc"
)

// countLeftovers counts in the order in which a replica passes the stages, so that it misses none.
func (a *storageAPI) countLeftovers(_ context.Context, c access, _ struct{}) (adminrpc.Leftovers, error) {
	left := adminrpc.Leftovers{Index: c.img.Index, Open: a.replicas.Unassigned(c.img)}
	for _, spare := range a.replicas.Aside().Spares() {
		left.Unchecked++
		left.Steps += spare.Steps
		if spare.Failing {
			left.Failing++
		}
	}
	entries, err := a.replicas.Aside().List()
	left.Aside = len(entries)
	return left, err
}

func (a *storageAPI) listMovedOff(_ context.Context, c access, broker int32) (moved adminrpc.MovedOff, _ error) {
	moved.Partitions, moved.Complete = c.img.MovedOff(broker)
	for topic := range moved.Partitions {
		if c.hides(topic) {
			delete(moved.Partitions, topic)
		}
	}
	return moved, nil
}
