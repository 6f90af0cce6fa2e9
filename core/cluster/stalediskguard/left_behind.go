package stalediskguard

import (
	"maps"
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// A broker is left behind if it is still registered at an address from before the cluster moved. Only the members that moved
// know which brokers those are. They tell the observers and the nodes that join later, which would otherwise find the
// addresses in the metadata and dial them.

func (a *addresses) setImage(img *metadata.Image) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.image = img
}

// leftBehind returns the fields LeftBehind and Replaying of a hello. reached is the furthest position that the node has
// applied.
func (a *addresses) leftBehind(reached position) (epochs map[int32]int64, replaying bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.abandoned) == 0 || a.image == nil {
		return nil, len(a.abandoned) > 0
	}
	epochs = map[int32]int64{}
	for b := range a.image.Brokers() {
		if slices.Contains(a.abandoned, Progress{Image: a.image}.addressOf(b.ID)) {
			epochs[b.ID] = b.Epoch
		}
	}
	return epochs, a.image.NextBrokerEpoch < reached.Epoch
}

// avoids reports whether this node or a member has abandoned an address. A member's report stops counting when the broker at
// that address registers again or greets this node.
func (a *addresses) avoids(address string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, peer := range a.heard {
		for node, epoch := range peer.leftBehind {
			if _, arrived := a.heard[node]; arrived || a.image == nil {
				continue
			}
			b, ok := a.image.Broker(node)
			if ok && b.Epoch <= epoch && address == (Progress{Image: a.image}).addressOf(node) {
				return true
			}
		}
	}
	return slices.Contains(a.abandoned, address)
}

// splitLeftBehind splits an observer's Local.Addresses into usable ones and those of members that were left behind. The
// identity file marks such a member with an empty address.
func (s *state) splitLeftBehind(stored map[int32]string) (usable map[int32]string, leftBehind []string) {
	usable = maps.Clone(stored)
	for _, m := range s.Members {
		if m.Address == "" && stored[m.Node] != "" {
			leftBehind = append(leftBehind, stored[m.Node])
			delete(usable, m.Node)
		}
	}
	return usable, leftBehind
}
