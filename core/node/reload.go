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
	fresh, err := n.opts.Reload()
	var keys []string
	if err == nil {
		keys, err = n.backends.Reload(fresh)
	}
	if err != nil {
		n.log.Error("the configuration cannot be reloaded: the old one stays in effect", "error", err)
		return
	}
	n.log.Info("configuration reloaded", "backend", fresh.Consensus.Backend, "backend_from", fresh.Origins["consensus/backend"].String())
	if len(keys) > maxLoggedKeys {
		keys = append(slices.Clip(keys[:maxLoggedKeys]), "...")
	}
	if len(keys) > 0 {
		n.log.Warn("changed settings need a restart", "keys", strings.Join(keys, " "))
	}
}
