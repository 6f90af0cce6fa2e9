package status

import (
	"context"
	"time"

	"github.com/quorate/quorate/consensus"
	page "github.com/quorate/quorate/core/ops/console/consensus"
	"github.com/quorate/quorate/core/ops/httpserver"
	"github.com/quorate/quorate/core/ops/impersonation"
	"github.com/quorate/quorate/core/ops/timeseries"
	"github.com/quorate/quorate/core/replication/replica"
)

// pluginWait bounds the calls to a plugin for the console, which shows the rest if the plugin hangs.
const pluginWait = 700 * time.Millisecond

// Node is everything that one node reports about consensus.
type Node struct {
	Broker   int32
	Log      Log
	Topics   Topics
	Vitals   Vitals
	Members  func() consensus.Membership // of the metadata log
	CaughtUp func() bool                 // reports whether the image is current
	Commits  func() map[string]replica.CommitLatency

	events timeseries.Events
}

// ServePage lets every node's console ask this one about consensus, even if it has no console itself.
// It returns the source of this node's own page.
func (n *Node) ServePage(dialer *impersonation.Dialer, rates *timeseries.History) page.Source {
	question := impersonation.NewQuestion(dialer, "consensus", func(ctx context.Context, _ struct{}) (page.Node, error) {
		ctx, cancel := context.WithTimeout(ctx, pluginWait)
		defer cancel()
		own := page.Node{
			Log:     httpserver.ReadConsensus(ctx, n.Broker, n.Log.Client, func() uint64 { return n.Log.Image().Index }, n.Log),
			Topics:  httpserver.ReadReplication(n.Topics),
			Events:  n.events.All(),
			Commits: n.Commits(),
		}
		own.Topics.Topics = nil // the asking node has the same metadata
		return own, nil
	})
	return page.Source{
		Ask:   func(ctx context.Context) []impersonation.Reply[page.Node] { return question.AskAll(ctx, struct{}{}) },
		Image: n.Log.Image, Report: n.Topics.Report, Rates: rates.TopicRates,
	}
}
