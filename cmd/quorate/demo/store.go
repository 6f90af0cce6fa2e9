package demo

import (
	"context"
	"sync/atomic"

	"github.com/quorate/quorate/cmd/internal/plugincatalog"
	"github.com/quorate/quorate/cmd/internal/pluginstorecleanup"
	"github.com/quorate/quorate/cmd/lab"
)

type describer = func(context.Context, plugincatalog.Launch) (Plugin, error)

// storeUse remembers whether the user has named a backend on an external store, which the demo must then clear at its end.
type storeUse struct{ named atomic.Bool }

func (s *storeUse) watching(describe describer) describer {
	return func(ctx context.Context, launch plugincatalog.Launch) (Plugin, error) {
		p, err := describe(ctx, launch)
		if p.OnStore {
			s.named.Store(true)
		}
		return p, err
	}
}

func (s *storeUse) clear(c *lab.Cluster) error {
	if !s.named.Load() {
		return nil
	}
	return pluginstorecleanup.ClearStores(c)
}
