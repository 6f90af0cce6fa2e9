package node

import (
	"slices"
	"strings"
)

// maxLoggedKeys bounds the keys in one log line.
const maxLoggedKeys = 20

// reload reads the configuration again.
func (n *Node) reload() {
	if n.opts.Reload == nil {
		return
	}
	keys, err := n.backends.Reload(n.opts.Reload)
	if err != nil {
		n.log.Error("the configuration cannot be reloaded: the old one stays in effect", "error", err)
		return
	}
	now := n.Config()
	n.log.Info("configuration reloaded", "backend", now.Consensus.Backend, "backend_from", now.Origins["consensus/backend"].String())
	if len(keys) > maxLoggedKeys {
		keys = append(slices.Clip(keys[:maxLoggedKeys]), "...")
	}
	if len(keys) > 0 {
		n.log.Warn("changed settings need a restart", "keys", strings.Join(keys, " "))
	}
}
