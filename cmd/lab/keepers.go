package lab

import "github.com/quorate/quorate/consensus/consensustest/links"

// belowKeepers returns the node's children, with those of an external plugin's keeper in its place.
func (n *Node) belowKeepers() (pids []int) {
	for _, pid := range links.Children(n.PID()) {
		if isKeeper(pid) {
			pids = append(pids, links.Children(pid)...)
		} else {
			pids = append(pids, pid)
		}
	}
	return pids
}
