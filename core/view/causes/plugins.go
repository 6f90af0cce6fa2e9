package causes

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/view/phrase"
)

// The advice for a backend that may never work again. Every message about one leads to the same page.
const (
	// LostBackendPage is the manual's procedure for leaving a backend.
	LostBackendPage = "docs/operations/lost-backend.md"
	// RestoreAdvice names that procedure.
	RestoreAdvice = "stop all nodes and run quorate consensus snapshot restore, as in " + LostBackendPage
	// LeaveAdvice follows the failure of a plugin.
	LeaveAdvice = "if the plugin cannot be repaired, leave it as in " + LostBackendPage
	// AwayStoreAdvice is for a store that does not answer.
	AwayStoreAdvice = "the node continues when the store returns with its data; if it never will, see " + LostBackendPage
	// LostStoreAdvice is for a store that answers, but lacks what it had committed.
	LostStoreAdvice = "waiting or restarting will not help: unless the backend was only pointed at the wrong store, " + RestoreAdvice
)

// lossMarks are the words with which a plugin says that its store has lost entries (rule E3).
var lossMarks = []string{"has lost the entries", "no longer has the log"}

// IsLoss reports whether a plugin's problem with its store is a loss of entries, as opposed to an outage.
func IsLoss(storeProblem string) bool {
	return slices.ContainsFunc(lossMarks, func(mark string) bool { return strings.Contains(storeProblem, mark) })
}

// StoreAdvice says what to do about a plugin's problem with its store.
func StoreAdvice(storeProblem string) string {
	if IsLoss(storeProblem) {
		return LostStoreAdvice
	}
	return "check that the store runs and can be reached; " + AwayStoreAdvice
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
	c := Cause{Kind: Store, Node: node, Port: b.Port, Backend: b.Name, Advice: StoreAdvice(b.StoreProblem)}
	if IsLoss(b.StoreProblem) {
		c.Text = fmt.Sprintf("the store of the plugin for %s on %s has lost entries, as seen on node %d: %s", b.Port, phrase.Backend(b.Name, b.Plugin), node, b.StoreProblem)
	} else {
		c.Text = fmt.Sprintf("the plugin for %s on %s cannot use its store on node %d: %s", b.Port, phrase.Backend(b.Name, b.Plugin), node, b.StoreProblem)
	}
	return c
}
