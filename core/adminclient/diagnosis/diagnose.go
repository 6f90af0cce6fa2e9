package diagnosis

import (
	"cmp"
	"maps"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/commithealth"
)

// Kind is a kind of fault.
type Kind string

// The kinds of fault.
const (
	Diverged  Kind = "diverged"  // a log is stopped because its replicas differ; no node is to blame
	Address   Kind = "address"   // several brokers advertise the same address
	Limit     Kind = "limit"     // the broker closes new connections of clients
	Disk      Kind = "disk"      // syncs do not return
	Full      Kind = "full"      // the disk has no room for records
	Isolated  Kind = "isolated"  // the node cannot reach most others
	Blocked   Kind = "port"      // the node runs, but one of its ports does not answer
	Down      Kind = "down"      // nothing is heard of the node
	Plugin    Kind = "plugin"    // one of its plugins does not run
	Store     Kind = "store"     // its plugins cannot use their external store
	Cut       Kind = "link"      // two nodes cannot reach each other
	Stuck     Kind = "stuck"     // a job makes no progress, for none of the reasons above
	Sidelined Kind = "sidelined" // no fault is seen now, but the controller does not trust the node yet
)

// Cause is a fault, as opposed to its effects.
type Cause struct {
	Kind Kind  `json:"kind"`
	Node int32 `json:"node"` // -1 for Diverged
	// From are the nodes at the other end of the links that fail.
	From    []int32 `json:"from,omitempty"`
	Port    Port    `json:"port,omitempty"`
	Backend string  `json:"backend,omitempty"`
	Address string  `json:"address,omitempty"`
	Dir     string  `json:"dir,omitempty"`
	Text    string  `json:"text"`
	Advice  string  `json:"advice"`
}

// Evidence is what could be learned from the brokers.
type Evidence struct {
	Views map[int32]View
	// Unanswered are the registered brokers that did not answer. Those that offer no view, or refused it, are
	// in neither list.
	Unanswered []int32
	// Relayed reports that the questions travelled through one of the brokers, so that a missing answer may be the fault
	// of that broker's links.
	Relayed bool
	// HungUp are those of Unanswered that accepted the asker's connection, and closed it.
	HungUp []int32
	// Shared are the addresses under which the asker knows several brokers.
	Shared []Shared
}

// IsSilent reports whether a broker has given no view although others have, so that the asker's own link is not to blame.
func (e Evidence) IsSilent(broker int32) bool {
	_, answered := e.Views[broker]
	return !answered && len(e.Views) > 0 && slices.Contains(e.Unanswered, broker)
}

// Freshest returns the view with the newest metadata, preferring brokers that have not lost the cluster, and among equals
// the leader.
func (e Evidence) Freshest() (best View, ok bool) {
	rank := func(is bool) int {
		if is {
			return 1
		}
		return 0
	}
	for _, v := range e.sorted() {
		if !ok || cmp.Or(rank(v.Lost == "")-rank(best.Lost == ""), cmp.Compare(v.Index, best.Index), rank(v.Leads)-rank(best.Leads)) > 0 {
			best, ok = v, true
		}
	}
	return best, ok
}

// Leader returns the broker that leads the metadata log. Of several that claim to, it takes the one with the newest metadata.
func (e Evidence) Leader() (broker int32, ok bool) {
	leaders := maps.Clone(e.Views)
	maps.DeleteFunc(leaders, func(_ int32, v View) bool { return !v.Leads })
	best, ok := Evidence{Views: leaders}.Freshest()
	return best.Broker, ok
}

// Logs says whether the cluster's logs commit.
func (e Evidence) Logs() (all commithealth.Logs) {
	for _, v := range e.Views {
		all.Add(v.Logs)
	}
	return all
}

// Runs reports whether a broker has answered, or another has just exchanged a call with it.
func (e Evidence) Runs(broker int32) bool {
	if _, answered := e.Views[broker]; answered {
		return true
	}
	for _, v := range e.Views {
		if slices.ContainsFunc(v.Links, func(l Link) bool { return l.Peer == broker && (l.State == Up || l.Heard) }) {
			return true
		}
	}
	return false
}

func (e Evidence) sorted() (views []View) {
	for _, id := range slices.Sorted(maps.Keys(e.Views)) {
		views = append(views, e.Views[id])
	}
	return views
}

// Diagnose returns the faults, each before those that it may have caused. A fault that another one explains is left out:
// a node whose disk hangs also stops answering on its backend's port.
func Diagnose(e Evidence) []Cause {
	d := diagnosis{Evidence: e}
	d.findAddresses()
	d.findDisks()
	d.findStores()
	d.findClusterLinks()
	d.findPlugins()
	d.findBackendLinks()
	d.findRest()
	d.findLimits()
	return d.causes
}

type diagnosis struct {
	Evidence
	causes []Cause
}

func (d *diagnosis) add(c Cause) { d.causes = append(d.causes, c) }

// blames reports whether a node has a fault of one of these kinds.
func (d *diagnosis) blames(node int32, kinds ...Kind) bool {
	return slices.ContainsFunc(d.causes, func(c Cause) bool { return c.Node == node && slices.Contains(kinds, c.Kind) })
}

// linkIsCut reports whether a fault is known of the link between two nodes.
func (d *diagnosis) linkIsCut(a, b int32) bool {
	return slices.ContainsFunc(d.causes, func(c Cause) bool {
		return c.Kind == Cut && (c.Node == a && c.From[0] == b || c.Node == b && c.From[0] == a)
	})
}

func (d *diagnosis) findDisks() {
	for _, v := range d.sorted() {
		onDisk := slices.DeleteFunc(slices.Clone(v.Stalls), func(s Stall) bool { return s.Dir == "" })
		if len(onDisk) > 0 {
			d.add(diskCause(v.Broker, longest(onDisk)))
		}
	}
}

// findStores reports each node once, although its plugins for metadata and topics usually share a store.
func (d *diagnosis) findStores() {
	for _, v := range d.sorted() {
		at := slices.IndexFunc(v.Backends, func(b Backend) bool { return b.StoreProblemKind == consensus.StoreLost })
		if at < 0 {
			at = slices.IndexFunc(v.Backends, func(b Backend) bool { return b.StoreProblem != "" })
		}
		if at >= 0 {
			d.add(storeCause(v.Broker, v.Backends[at]))
		}
	}
}

func longest(stalls []Stall) Stall {
	return slices.MaxFunc(stalls, func(a, b Stall) int { return cmp.Compare(a.Millis, b.Millis) })
}

func (d *diagnosis) findPlugins() {
	for _, v := range d.sorted() {
		for _, b := range v.Backends {
			restarting := b.State == "starting" && b.LastExit != "" && b.StoreProblem == ""
			down := restarting || slices.Contains([]string{"hung", "backoff", "failed"}, b.State)
			if (down || b.KeepsFailing) && !d.blames(v.Broker, Disk) {
				d.add(pluginCause(v.Broker, b))
			}
		}
	}
}

// findBackendLinks blames a backend's port only if its process runs and the brokers' links do not explain the silence.
func (d *diagnosis) findBackendLinks() {
	type socket struct {
		port    Port
		backend string
		node    int32
	}
	var order []socket
	failing := map[socket]edges{}
	for _, v := range d.sorted() {
		for _, b := range v.Backends {
			for _, l := range b.Links {
				if d.blames(v.Broker, Disk, Isolated) || d.blames(l.Peer, Disk, Isolated, Down) || d.linkIsCut(v.Broker, l.Peer) || !d.shouldAnswer(b, l) || d.predatesStart(l) {
					continue
				}
				s := socket{b.Port, b.Name, l.Peer}
				if failing[s] == nil {
					order = append(order, s)
				}
				failing[s] = append(failing[s], edge{v.Broker, l})
			}
		}
	}
	slices.SortStableFunc(order, func(a, b socket) int { return cmp.Or(cmp.Compare(a.port, b.port), cmp.Compare(a.node, b.node)) })
	for _, s := range order {
		d.add(portCause(s.port, s.backend, failing[s]))
	}
}

// shouldAnswer reports whether the other end of a backend's link is known to run, and to have had time to answer.
func (d *diagnosis) shouldAnswer(b Backend, l Link) bool {
	return slices.ContainsFunc(d.Views[l.Peer].Backends, func(other Backend) bool {
		return other.Port == b.Port && other.Name == b.Name && other.Runs() && !other.Syncing && (l.State != Unheard || other.Leaderless)
	})
}

// findRest reports the nodes that are ill for a reason that has not been found.
func (d *diagnosis) findRest() {
	explained := func(node int32) bool {
		return slices.ContainsFunc(d.causes, func(c Cause) bool {
			return c.Kind != Address && c.Node == node || c.Kind == Cut && c.From[0] == node
		})
	}
	for _, v := range d.sorted() {
		if len(v.Stalls) > 0 && !explained(v.Broker) {
			d.add(stuckCause(v.Broker, longest(v.Stalls)))
		}
	}
	freshest, _ := d.Freshest()
	for _, node := range slices.Sorted(maps.Keys(freshest.Sidelined)) {
		if !explained(node) {
			d.add(sidelinedCause(node, freshest.Sidelined[node]))
		}
	}
}
