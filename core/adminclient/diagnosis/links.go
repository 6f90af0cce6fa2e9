package diagnosis

import (
	"maps"
	"slices"
	"time"
)

// edge is a link with the node that dials it.
type edge struct {
	from int32
	Link
}

type edges []edge

func (all edges) where(keep func(edge) bool) edges {
	return slices.DeleteFunc(slices.Clone(all), func(e edge) bool { return !keep(e) })
}

func (all edges) failing() edges { return all.where(func(e edge) bool { return e.State != Up }) }

func (all edges) to(node int32) edges { return all.where(func(e edge) bool { return e.Peer == node }) }

func (all edges) of(node int32) edges { return all.where(func(e edge) bool { return e.from == node }) }

func (all edges) without(node int32) edges {
	return all.where(func(e edge) bool { return e.from != node && e.Peer != node })
}

// ends returns the nodes that the edges touch, but for one, in ascending order.
func (all edges) ends(but int32) []int32 {
	nodes := map[int32]bool{}
	for _, e := range all {
		nodes[e.from], nodes[e.Peer] = true, true
	}
	delete(nodes, but)
	return slices.Sorted(maps.Keys(nodes))
}

func (all edges) are(state LinkState) bool {
	return !slices.ContainsFunc(all, func(e edge) bool { return e.State != state })
}

// mostlyFail reports whether the edges fail for most of a node's peers, and for at least two: one link blames neither end.
func (all edges) mostlyFail(node int32) bool {
	failing := len(all.failing().ends(node))
	return failing >= 2 && 2*failing > len(all.ends(node))
}

// findClusterLinks explains the failing links with as few faults as it can. Each step takes away the links that its
// faults explain, so that the nodes at their other ends are not blamed as well.
func (d *diagnosis) findClusterLinks() {
	var left edges
	for _, v := range d.sorted() {
		for _, l := range v.Links {
			if !d.predatesStart(l) {
				left = append(left, edge{v.Broker, l})
			}
		}
	}
	for _, step := range []func(edges) edges{d.findDown, d.findBlocked, d.findIsolated} {
		left = step(left)
	}
	for left = left.failing(); len(left) > 0; {
		a, b := left[0].from, left[0].Peer
		between := func(e edge) bool { return e.from == a && e.Peer == b || e.from == b && e.Peer == a }
		d.add(linkCause(left.where(between)))
		left = slices.DeleteFunc(left, between)
	}
}

// reconnectWait is how long the others may take to notice that a node has started.
const reconnectWait = 10 * time.Second

// predatesStart reports whether a link leads to a node that has only just started, and has been failing since before that.
func (d *diagnosis) predatesStart(l Link) bool {
	uptime := d.Views[l.Peer].Uptime
	freshest, _ := d.Freshest()
	if uptime == 0 || uptime > reconnectWait || freshest.Sidelined[l.Peer] != "" {
		return false
	}
	return l.State == Unheard || l.FailingFor > uptime
}

func (d *diagnosis) findDown(all edges) edges {
	left := all
	for _, node := range all.ends(-1) {
		in := all.to(node)
		// A voter that is no longer a registered broker has not been asked.
		silent := slices.Contains(d.Unanswered, node) || in.are(Refused)
		// A broker that relays the questions and hears nobody is more likely cut off than the last one running.
		alone := d.Relayed && len(d.Views) == 1 && all.mostlyFail(all.dialler()) && !in.are(Refused)
		if len(in) > 0 && silent && !d.Runs(node) && !alone {
			d.add(downCause(in, d.Relayed, d.lacksStore()))
			left = left.without(node)
		}
	}
	return left
}

// dialler returns the node that dials the first edge, or -1.
func (all edges) dialler() int32 {
	if len(all) == 0 {
		return -1
	}
	return all[0].from
}

func (d *diagnosis) findBlocked(all edges) edges {
	left := all
	for _, node := range all.ends(-1) {
		in, out := all.to(node), all.of(node)
		// Only a node that still reaches the others, or is heard by them, has a fault of its port alone.
		reaches := len(out) > 0 && 2*len(out.failing()) <= len(out) || slices.ContainsFunc(in.failing(), func(e edge) bool { return e.Heard })
		if in.mostlyFail(node) && reaches && !in.failing().are(Lossy) {
			d.add(portCause(ClusterPort, "", in.failing()))
			left = left.where(func(e edge) bool { return e.Peer != node })
		}
	}
	return left
}

func (d *diagnosis) findIsolated(all edges) edges {
	left := all
	for _, node := range all.ends(-1) {
		if in, out := all.to(node), all.of(node); slices.Concat(in, out).mostlyFail(node) {
			d.add(isolatedCause(node, in, out))
			left = left.without(node)
		}
	}
	return left
}

// lacksStore reports whether a node cannot use its store.
func (d *diagnosis) lacksStore() bool {
	return slices.ContainsFunc(d.causes, func(c Cause) bool { return c.Kind == Store })
}
