package reassignment

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/core/cluster/balance"
	"github.com/quorate/quorate/core/humanize"
)

// Rebalance spreads replicas and preferred leaders over the brokers.
func (f *Flags) Rebalance(cmd *cobra.Command, conn *kafka.Connection) error {
	return f.connect(cmd, conn, func(ctx context.Context, r *run) error { return r.pursue(ctx, rebalance{}) })
}

type rebalance struct{}

func (rebalance) plan(s *snapshot) ([]balance.Move, error) {
	return balance.Rebalance(s.forPlanner(func(reassignment) bool { return false })), nil
}

// begin warns of what the plan leaves out.
func (rebalance) begin(_ context.Context, r *run, s *snapshot, _ []balance.Move) error {
	replicas, _ := s.load()
	for _, b := range s.brokers {
		if !s.accepts(b.ID) && replicas[b.ID] > 0 {
			state := "being drained"
			if b.Fenced {
				state = "down"
			}
			r.warnf("broker %d is %s and keeps its %s; quorate broker drain %d empties it", b.ID, state, humanize.Plural(replicas[b.ID], "replica"), b.ID)
		}
	}
	return nil
}

func (rebalance) covers(key) bool { return true }

func (rebalance) awaits(reassignment) bool { return true }

func (rebalance) check(*status) error { return nil }

func (rebalance) emptied() drain { return nil }

func (rebalance) verdict(*snapshot) (string, error) { return "", nil }
