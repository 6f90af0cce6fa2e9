package status

import (
	"context"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/ops/timeseries"
)

// eventsInterval is how often a node looks for restarts and for elections in loglets, which announce themselves to nobody.
const eventsInterval = time.Second

// eventWatcher records what happens to consensus, by comparing each look with the last.
type eventWatcher struct {
	broker int32
	events *timeseries.Events

	current  backendswitch.Generation
	term     uint64 // of the last election; terms continue across a switch
	restarts map[pluginUse]int
	image    *metadata.Image
}

// pluginUse identifies a plugin process of a node.
type pluginUse struct {
	backend    string
	generation uint64
	topics     bool
}

// WatchEvents records elections, switches and restarts of plugins until ctx ends. It also samples whether the metadata log commits.
func (n *Node) WatchEvents(ctx context.Context) error {
	w := &eventWatcher{broker: n.Broker, events: &n.events}
	tick := time.NewTicker(eventsInterval)
	defer tick.Stop()
	for {
		running, now := n.Log.Running(), time.Now()
		lead, changed := n.Log.Client.LeaderFor(consensus.Metadata)
		// An observer runs no backend. Otherwise the leadership belongs to the generation before and after it.
		if after := n.Log.Running(); len(running) > 0 && len(after) > 0 && after[0].Number == running[0].Number {
			w.seeLeader(now, running[0].Generation, lead, n.Members().Members)
		}
		n.Log.Commits.observeMetadata()
		w.seePlugins(now, running, n.Topics.Backends())
		if n.CaughtUp() { // earlier images are the past
			w.seeLoglets(now, n.Log.Image())
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-tick.C:
		}
	}
}

// seeLeader leaves an election for the next look if the leader's broker is not known yet.
func (w *eventWatcher) seeLeader(now time.Time, g backendswitch.Generation, lead consensus.Leadership, members []consensus.Member) {
	if w.current.Backend == "" || g.Number != w.current.Number {
		if w.current.Backend != "" {
			w.events.Add(timeseries.Event{Time: now, Kind: timeseries.Switch, Backend: g.Backend, Generation: g.Number, Detail: w.current.Backend})
		}
		w.current = g
	}
	for _, m := range members {
		if m.ReplicaID == lead.Leader && lead.Term > w.term {
			w.term = lead.Term
			w.events.Add(timeseries.Event{Time: now, Kind: timeseries.Election, Backend: g.Backend, Generation: g.Number, Term: lead.Term, Broker: m.BrokerID})
		}
	}
}

func (w *eventWatcher) seePlugins(now time.Time, running []backendswitch.Running, forTopics map[string]consensus.Client) {
	restarts := make(map[pluginUse]int, len(running)+len(forTopics))
	see := func(use pluginUse, h consensus.Health) {
		if restarts[use] = h.Restarts; h.Restarts > w.restarts[use] {
			w.events.Add(timeseries.Event{
				Time: now, Kind: timeseries.Restart, Backend: use.backend, Broker: w.broker, Topics: use.topics, Term: uint64(h.Restarts), Detail: h.LastExit,
			})
		}
	}
	for _, r := range running {
		see(pluginUse{backend: r.Backend, generation: r.Number}, r.Client.Health())
	}
	for name, client := range forTopics {
		see(pluginUse{backend: name, topics: true}, client.Health())
	}
	w.restarts = restarts
}

func (w *eventWatcher) seeLoglets(now time.Time, img *metadata.Image) {
	last := w.image
	w.image = img
	if last == nil || last == img {
		return
	}
	for l := range img.Loglets() {
		before, existed := last.Loglet(l.ID)
		if l.Leader != metadata.NoLeader && (!existed || before.Terms < l.Terms) {
			w.events.Add(timeseries.Event{Time: now, Kind: timeseries.LogletElection, Backend: l.Backend, Loglet: uint64(l.ID), Term: uint64(l.Terms), Broker: l.Leader})
		}
	}
}
