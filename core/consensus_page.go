package core

import (
	"context"
	"time"

	"github.com/quorate/quorate/core/ops/admin"
	page "github.com/quorate/quorate/core/ops/console/consensus"
	"github.com/quorate/quorate/core/ops/delegate"
)

// pluginWait bounds the calls to a plugin for the console, which shows the rest if the plugin hangs.
const pluginWait = 700 * time.Millisecond

// buildConsensusPage lets every node's console ask this one about consensus, even if it has no console itself.
func (b *Broker) buildConsensusPage() {
	question := delegate.NewQuestion(b.delegates, "consensus", func(ctx context.Context, _ struct{}) (page.Node, error) {
		ctx, cancel := context.WithTimeout(ctx, pluginWait)
		defer cancel()
		n := page.Node{
			Log:    admin.ReadConsensus(ctx, b.cfg.BrokerID, b.consensus.Client, func() uint64 { return b.images.Current().Index }, b.logView()),
			Topics: admin.ReadReplication(b.topicsView()),
			Events: b.events.All(),
		}
		n.Topics.Topics = nil // the asking node has the same metadata
		return n, nil
	})
	b.consensusPage = page.Source{
		Ask:   func(ctx context.Context) []delegate.Reply[page.Node] { return question.AskAll(ctx, struct{}{}) },
		Image: b.images.Current, Report: b.topicsView().Report, Rates: b.history.TopicRates,
	}
}
