package compare

import (
	"context"
	"fmt"
	"slices"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/consensus"
)

// A backend on an external store does much of its work in processes that a run neither starts nor sees. This file has
// what the comparison therefore leaves out.

// The reasons why a trial has no meaning for such a backend.
const (
	noPeerLinks = "its replicas talk to their store, and not to each other"
	keepsStore  = "the node would still reach its store"
	storeSyncs  = "its store syncs, and the plugin does not"
)

func (c Contender) onStore() bool {
	return c.Abilities != nil && slices.Contains(c.Abilities.Capabilities, consensus.CapExternalStore.String())
}

// omitsStore reports whether a column's value of a measure leaves out what its store uses. Such a value is shown, but is
// compared with no other.
func (r *Result) omitsStore(measure string, column int) bool {
	return column < len(r.Contenders) && r.Contenders[column].onStore() && usageKey.MatchString(measure)
}

// storeNotes says which figures leave out a store.
func (r *Result) storeNotes() (out []string) {
	for _, c := range r.Contenders {
		if c.onStore() {
			out = append(out, fmt.Sprintf("%s keeps its logs in an external store: its figures for CPU, memory and bytes written leave out the store's own, "+
				"so they decide nothing; its durability is the store's, and no trial stops the store", c.Label))
		}
	}
	return out
}

// checkDistance refuses a distance that would delay every contender but one on a store.
func checkDistance(cfg Config, contenders []Contender) error {
	if at := slices.IndexFunc(contenders, Contender.onStore); at >= 0 && !cfg.Distance.IsZero() {
		return cli.Usagef("--rtt and --far delay the links between nodes, but not those of %s to its store, so it would seem faster than it is: leave them out", contenders[at].Label)
	}
	return nil
}

// leaveStore removes the group's log from its store.
func (g *group) leaveStore(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stepTimeout/4)
	defer cancel()
	h, ok := g.clients[0].(interface {
		RetireGroup(context.Context, consensus.GroupID) error
	})
	if !ok {
		return consensus.ErrUnsupported
	}
	return h.RetireGroup(ctx, consensus.Metadata)
}
