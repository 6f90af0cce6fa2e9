package membership

import (
	"context"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/core/cluster/observer"
)

// Lifecycle runs the components of this package in the order in which a node needs them.
type Lifecycle struct {
	// Observer and Candidate are nil unless the node started as an observer.
	Observer  *observer.Client
	Candidate *Candidate
	// Removal and Steward are nil on a node that cannot have peers.
	Removal *RemovalWatch
	Steward *Steward
	// Promotion runs only if Promotion.Settled is set. On an observer, the Candidate sets Promotion.Role.
	Promotion Promotion
}

// Run maintains this node's membership of the metadata log until ctx ends. An observer first waits to be given a replica.
func (l *Lifecycle) Run(ctx context.Context) error {
	if l.Candidate != nil {
		var err error
		l.Promotion.Role, err = l.Candidate.Await(ctx)
		if ctx.Err() != nil {
			return nil //nolint:nilerr // the broker is stopping
		} else if err != nil {
			return err
		}
	}
	g, ctx := errgroup.WithContext(ctx)
	if l.Removal != nil {
		g.Go(func() error { return l.Removal.Run(ctx) })
		g.Go(func() error { return l.Steward.Run(ctx) })
	}
	g.Go(func() error {
		if l.Observer != nil && l.Observer.TurnLocal(ctx) != nil || l.Promotion.Settled == nil {
			return nil //nolint:nilerr // TurnLocal fails only if the broker is stopping
		}
		return l.Promotion.Run(ctx)
	})
	return g.Wait()
}
