package diagnosis

import (
	"cmp"
	"fmt"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/humanize"
)

// StoreAdvice says what to do about a plugin's problem with its store.
func StoreAdvice(kind consensus.StoreProblemKind) string {
	switch kind {
	case consensus.StoreLost:
		return humanize.LostStoreAdvice
	case consensus.StoreDamaged:
		return "check that nothing expires or changes the store's values, and restart no node: the running ones replace missing values " +
			"with a snapshot; if this lasts for minutes, " + humanize.RestoreAdvice
	case consensus.StoreSlow:
		return "find out why the store's writes are slow; only if you cannot cure that, raise consensus/timing/election_timeout well above " +
			"their duration and restart all nodes together, which interrupts every topic; see " + humanize.LostBackendPage
	case consensus.StoreRefusing:
		return "correct what the store objects to, such as a full disk or a limit on the size of values; the node then continues"
	default:
		return "check that the store runs and can be reached; " + humanize.AwayStoreAdvice
	}
}

// StoreState names a plugin's problem with its store, for a table.
func StoreState(kind consensus.StoreProblemKind) string {
	if kind == consensus.StoreLost {
		return "store lost entries"
	}
	return "store " + string(cmp.Or(kind, consensus.StoreUnreachable))
}

// PluginAdvice says what to do about a plugin that does not run.
func PluginAdvice(keepsFailing bool) string {
	if keepsFailing {
		return "restarting has not helped, and the node's log shows its last output; " + humanize.LeaveAdvice
	}
	return "the node is restarting it, so wait a moment; the node's log shows its last output"
}

func pluginCause(node int32, b Backend) Cause {
	c := Cause{Kind: Plugin, Node: node, Port: b.Port, Backend: b.Name, Advice: PluginAdvice(b.KeepsFailing)}
	plugin := fmt.Sprintf("the plugin for %s on %s", b.Port, humanize.Backend(b.Name, b.Plugin))
	switch {
	case b.Runs(): // between two crashes
		c.Text = fmt.Sprintf("%s keeps failing on node %d", plugin, node)
	case b.State == "hung":
		c.Text = fmt.Sprintf("%s hangs on node %d", plugin, node)
	default:
		c.Text = fmt.Sprintf("%s does not run on node %d", plugin, node)
	}
	if b.KeepsFailing && !b.Runs() {
		c.Text += ", and keeps failing"
	}
	if b.State != "hung" && b.LastExit != "" {
		c.Text += ": " + b.LastExit
	}
	return c
}

func storeCause(node int32, b Backend) Cause {
	c := Cause{Kind: Store, Node: node, Port: b.Port, Backend: b.Name, Advice: StoreAdvice(b.StoreProblemKind)}
	if b.StoreProblemKind == consensus.StoreLost {
		c.Text = fmt.Sprintf("the store of the plugin for %s on %s has lost entries, as seen on node %d: %s", b.Port, humanize.Backend(b.Name, b.Plugin), node, b.StoreProblem)
	} else {
		c.Text = fmt.Sprintf("the plugin for %s on %s cannot use its store on node %d: %s", b.Port, humanize.Backend(b.Name, b.Plugin), node, b.StoreProblem)
	}
	return c
}
