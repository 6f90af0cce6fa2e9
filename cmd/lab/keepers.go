package lab

import "github.com/quorate/quorate/consensus/consensustest/faultproxy"

// pluginCandidates returns the ids of the processes that may be the node's plugins. A built-in plugin is a child
// of the node. An external plugin is a grandchild: its parent is a keeper, the supervisor process that kills
// everything the plugin leaves behind.
func (n *Node) pluginCandidates() (pids []int) {
	for _, child := range faultproxy.Children(n.PID()) {
		if isKeeper(child) {
			pids = append(pids, faultproxy.Children(child)...)
		} else {
			pids = append(pids, child)
		}
	}
	return pids
}
