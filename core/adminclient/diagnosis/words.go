package diagnosis

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

const listPorts = `"quorate config ports" lists what must be open`

// nodes returns "node 1", or "nodes 1, 2 and 3".
func nodes(ids []int32) string {
	if len(ids) == 1 {
		return fmt.Sprint("node ", ids[0])
	}
	words := strings.Fields(strings.Trim(fmt.Sprint(ids), "[]"))
	return "nodes " + strings.Join(words[:len(words)-1], ", ") + " and " + words[len(words)-1]
}

// addresses returns the addresses that the edges dial, each once.
func (all edges) addresses() string {
	var list []string
	for _, e := range all {
		if !slices.Contains(list, e.Address) {
			list = append(list, e.Address)
		}
	}
	return strings.Join(list, " and ")
}

// how says in which way the edges fail, in parentheses, unless they are just silent.
func (all edges) how() string {
	switch {
	case all.are(Refused):
		return " (connection refused)"
	case all.are(Lossy):
		return " (many answers are late)"
	}
	if at := slices.IndexFunc(all, func(e edge) bool { return e.Error != "" }); at >= 0 {
		return " (" + all[at].Error + ")"
	}
	return ""
}

// advise puts the name server before other advice if an edge fails in a look-up.
func (all edges) advise(otherwise string) string {
	unresolved := all.where(func(e edge) bool { return strings.HasPrefix(e.Error, "lookup ") })
	if len(unresolved) == 0 {
		return otherwise
	}
	return fmt.Sprintf("a look-up fails, so check that the name server answers, and knows the name in %s; then %s", unresolved.addresses(), otherwise)
}

// unreached returns the cause of edges that lead to the same port, without its kind and advice.
func unreached(port Port, in edges) Cause {
	node := in[0].Peer
	c := Cause{Node: node, From: in.ends(node), Port: port, Address: in[0].Address}
	c.Text = fmt.Sprintf("%s cannot reach node %d at %s%s", nodes(c.From), node, in.addresses(), in.how())
	return c
}

// downCause does not claim that the node has stopped. One that waits for its store or its peers keeps its ports closed, and
// looks the same from outside.
func downCause(in edges, relayed, lacksStore bool) Cause {
	c := unreached(ClusterPort, in)
	c.Kind = Down
	if relayed && !in.are(Refused) {
		c.Text = fmt.Sprintf("node %d does not answer, or is cut off: %s", c.Node, c.Text)
	} else {
		c.Text = fmt.Sprintf("node %d does not answer: %s", c.Node, c.Text)
	}
	switch {
	case slices.ContainsFunc(in, edge.isRejected):
		c.Advice = fmt.Sprintf("the port accepts connections, so node %d or a proxy in front of it runs: check that all nodes agree on cluster/tls, and read its log", c.Node)
	case in.are(Refused) && lacksStore:
		c.Advice = fmt.Sprintf("repair the store first: a node that starts without it keeps its ports closed; if node %d runs, its /readyz says so", c.Node)
	case in.are(Refused):
		c.Advice = fmt.Sprintf("check whether node %d runs: if so, its /readyz and its log say what it waits for; if not, its log says why it has stopped", c.Node)
	default:
		c.Advice = fmt.Sprintf("check whether node %d runs or hangs, and its machine's network; read its log", c.Node)
	}
	c.Advice = in.advise(c.Advice)
	return c
}

// isRejected reports whether something at the other end has accepted the connection, and the handshake has failed.
func (e edge) isRejected() bool {
	return e.HangsUp || strings.HasPrefix(e.Error, "tls: ") || strings.HasPrefix(e.Error, "x509: ")
}

// Folded returns the causes for a person to read. It names a problem with a store once, with all the nodes that have it.
func Folded(all []Cause) (folded []Cause) {
	where := func(ids ...int32) string { return "on " + nodes(ids) }
	general := func(c Cause) string { return strings.Replace(c.Text, where(c.Node), "", 1) }
	for i, c := range all {
		if c.Kind != Store {
			folded = append(folded, c)
			continue
		}
		isSame := func(other Cause) bool { return other.Kind == Store && general(other) == general(c) }
		if slices.ContainsFunc(all[:i], isSame) {
			continue
		}
		var ids []int32
		for _, other := range all[i:] {
			if isSame(other) {
				ids = append(ids, other.Node)
			}
		}
		one := c
		one.Text = strings.Replace(c.Text, where(c.Node), where(ids...), 1)
		folded = append(folded, one)
	}
	return folded
}

func portCause(port Port, backend string, in edges) Cause {
	c := unreached(port, in)
	c.Kind, c.Backend = Blocked, backend
	if port == ClusterPort {
		c.Text += ", its cluster port"
	} else {
		c.Text += fmt.Sprintf(", its port for %s on %s", port, backend)
	}
	c.Advice = in.advise(fmt.Sprintf("check the firewalls in front of node %d, its address and its certificates; %s", c.Node, listPorts))
	return c
}

func isolatedCause(node int32, in, out edges) Cause {
	failing := slices.Concat(in, out).failing()
	c := Cause{Kind: Isolated, Node: node, From: failing.ends(node), Port: ClusterPort}
	c.Advice = failing.advise(fmt.Sprintf("check the network of node %d: its interface, routes, firewall and MTU", node))
	if len(in) > 0 {
		c.Address = in[0].Address
	}
	switch others := nodes(c.From); {
	case slices.ContainsFunc(failing, func(e edge) bool { return e.State == Lossy }):
		c.Text = fmt.Sprintf("the links between node %d and %s lose packets, or are very slow", node, others)
	case len(in) == 0:
		c.Text = fmt.Sprintf("node %d cannot reach %s at %s%s", node, others, failing.addresses(), failing.how())
		c.Advice += "; the others may be well, so ask one of them too"
	case len(in.failing()) == 0:
		c.Text = fmt.Sprintf("node %d cannot reach %s at %s%s, although they reach it", node, others, failing.addresses(), failing.how())
	case len(out.failing()) == 0:
		c.Text = unreached(ClusterPort, in.failing()).Text
	default:
		c.Text = fmt.Sprintf("node %d is cut off: %s, nor can it reach them", node, unreached(ClusterPort, in.failing()).Text)
	}
	return c
}

// linkCause describes the one or two edges between two nodes.
func linkCause(between edges) Cause {
	c := unreached(ClusterPort, between[:1])
	c.Kind = Cut
	pair := nodes(between.ends(-1))
	c.Advice = between.advise(fmt.Sprintf("check the route and the firewalls between %s; %s", pair, listPorts))
	switch {
	case between.are(Lossy):
		c.Text = fmt.Sprintf("the link between %s loses packets, or is very slow", pair)
	case len(between) > 1:
		c.Text = fmt.Sprintf("%s cannot reach each other at %s and %s%s", pair, between[1].Address, between[0].Address, between.how())
	}
	return c
}

func (s Stall) age() time.Duration {
	return (time.Duration(s.Millis) * time.Millisecond).Round(time.Second)
}

func diskCause(node int32, s Stall) Cause {
	return Cause{
		Kind: Disk, Node: node, Dir: s.Dir,
		Text:   fmt.Sprintf("the disk of node %d hangs, or is very slow: %s has been waiting for %s for %v", node, s.Job, s.Dir, s.age()),
		Advice: fmt.Sprintf("check the disk and the kernel's log on node %d; if the disk does not recover, stop the node and replace it", node),
	}
}

func stuckCause(node int32, s Stall) Cause {
	return Cause{
		Kind: Stuck, Node: node, Text: fmt.Sprintf("node %d is stuck: %s has made no progress for %v", node, s.Job, s.age()),
		Advice: fmt.Sprintf("check the disk and the CPU of node %d; if they are well, save its /debug/pprof/goroutine?debug=2 for a bug report, and restart it", node),
	}
}

func sidelinedCause(node int32, why string) Cause {
	return Cause{
		Kind: Sidelined, Node: node, Text: fmt.Sprintf("node %d was sidelined: %s", node, why),
		Advice: "no fault is seen now; the node returns by itself once it has been well for a while, or when it is restarted",
	}
}
