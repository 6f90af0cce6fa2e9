package statestore

import "github.com/quorate/quorate/protocol/grouplag"

// Position returns the part of the state that determines the group's lag.
func (s State) Position() grouplag.Position {
	p := grouplag.Position{Offset: s.Start, Share: true}
	for _, r := range s.Ranges {
		if r.Deliveries == 0 {
			p.Finished = append(p.Finished, grouplag.Run{First: r.First, Last: r.Last})
		}
	}
	return p
}
