package node

import (
	"strings"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/node/configs"
)

// maxNamedKeys bounds the keys in one line of the log or of a report.
const maxNamedKeys = 20

// reload reads the configuration again.
func (n *Node) reload() {
	if n.opts.Reload == nil {
		return
	}
	keys, err := n.backends.Reload(n.opts.Reload)
	if err != nil {
		n.log.Error("the configuration cannot be reloaded: the old one stays in effect", "error", err)
		n.compareFile()
		return
	}
	now := n.Config()
	n.log.Info("configuration reloaded", "backend", now.Consensus.Backend, "backend_from", now.Origins["consensus/backend"].String())
	if len(keys) > 0 {
		n.log.Warn("changed settings need a restart", "keys", strings.Join(shortened(keys), " "))
	}
	n.noteEdits(keys)
}

// compareFile notes which settings wait for a restart, and applies none.
func (n *Node) compareFile() {
	fresh, err := n.opts.Reload()
	if err != nil { // it may quote the file, which those who ask for the node's health must not read
		n.edits.Store(&diagnosis.FileEdits{Unusable: true})
		return
	}
	n.noteEdits(configs.Changed(n.Config(), fresh))
}

func (n *Node) noteEdits(changed []string) {
	var edits *diagnosis.FileEdits
	if waiting := configs.AwaitingRestart(changed); len(waiting) > 0 {
		edits = &diagnosis.FileEdits{Keys: shortened(waiting)}
	}
	n.edits.Store(edits)
}

func shortened(keys []string) []string {
	if len(keys) <= maxNamedKeys {
		return keys
	}
	return append(keys[:maxNamedKeys:maxNamedKeys], "...")
}
