package tiering

import (
	"context"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
)

const (
	maxMoves    = 128 // in one request
	callTimeout = 5 * time.Second
)

// committer takes the moves of all partitions to the controller, with one request in flight.
type committer struct {
	broker   int32
	cluster  Cluster
	requests chan request
}

type request struct {
	move metadata.TierMove
	done chan error
}

func newCommitter(b Broker) *committer {
	return &committer{broker: b.ID, cluster: b.Cluster, requests: make(chan request, maxMoves)}
}

// send submits a move, and returns once the image shows whether it was accepted. It may still be accepted after an error.
func (c *committer) send(ctx context.Context, move metadata.TierMove) error {
	r := request{move, make(chan error, 1)}
	select {
	case c.requests <- r:
	case <-ctx.Done():
	}
	select {
	case err := <-r.done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (c *committer) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case first := <-c.requests:
			batch, moves := []request{first}, []metadata.TierMove{first.move}
			for len(c.requests) > 0 && len(batch) < maxMoves {
				r := <-c.requests
				batch, moves = append(batch, r), append(moves, r.move)
			}
			err := c.change(ctx, metadata.TierChanges{Moves: moves})
			for _, r := range batch {
				r.done <- err
			}
		}
	}
}

func (c *committer) change(ctx context.Context, changes metadata.TierChanges) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	changes.Broker = c.broker
	return c.cluster.ChangeTiers(ctx, changes)
}
