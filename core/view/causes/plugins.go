package causes

import (
	"cmp"
	"fmt"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/view/phrase"
)

// The advice for a backend that may never work again. Every message about one leads to the same page.
const (
	// LostBackendPage is the manual's procedure for leaving a backend.
	LostBackendPage = "docs/operations/repair.md"
	// RestoreAdvice names that procedure.
	RestoreAdvice = "stop all nodes and run quorate consensus snapshot restore, as in " + LostBackendPage
	// LeaveAdvice follows the failure of a plugin.
	LeaveAdvice = "if the plugin cannot be repaired, leave it as in " + LostBackendPage
	// AwayStoreAdvice is for a store that does not answer.
	AwayStoreAdvice = "the node continues when the store returns with its data; if it never will, see " + LostBackendPage
	// NoCommitsAdvice is for a log that has leaders and commits nothing, if no other fault explains that.
	NoCommitsAdvice = "check the leaders' disks and their plugins' output in the nodes' logs; " + LeaveAdvice
	// LostStoreAdvice is for a store that answers, but lacks what it had committed.
	LostStoreAdvice = "waiting or restarting will not help: unless the backend was only pointed at the wrong store, " + RestoreAdvice
)

// StoreAdvice says what to do about a plugin's problem with its store.
func StoreAdvice(kind consensus.StoreProblemKind) string {
	switch kind {
	case consensus.StoreLost:
		return LostStoreAdvice
	case consensus.StoreDamaged:
		return "check that nothing expires or changes the store's values, and restart no node: the running ones replace missing values " +
			"with a snapshot; if this lasts for minutes, " + RestoreAdvice
	case consensus.StoreSlow:
		return "find out why the store's writes are slow; only if you cannot cure that, raise consensus/timing/election_timeout well above " +
			"their duration and restart all nodes together, which interrupts every topic; see " + LostBackendPage
	case consensus.StoreRefusing:
		return "correct what the store objects to, such as a full disk or a limit on the size of values; the node then continues"
	default:
		return "check that the store runs and can be reached; " + AwayStoreAdvice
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
		return "restarting has not helped, and the node's log shows its last output; " + LeaveAdvice
	}
	return "the node is restarting it, so wait a moment; the node's log shows its last output"
}

func pluginCause(node int32, b Backend) Cause {
	c := Cause{Kind: Plugin, Node: node, Port: b.Port, Backend: b.Name, Advice: PluginAdvice(b.KeepsFailing)}
	plugin := fmt.Sprintf("the plugin for %s on %s", b.Port, phrase.Backend(b.Name, b.Plugin))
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
		c.Text = fmt.Sprintf("the store of the plugin for %s on %s has lost entries, as seen on node %d: %s", b.Port, phrase.Backend(b.Name, b.Plugin), node, b.StoreProblem)
	} else {
		c.Text = fmt.Sprintf("the plugin for %s on %s cannot use its store on node %d: %s", b.Port, phrase.Backend(b.Name, b.Plugin), node, b.StoreProblem)
	}
	return c
}
