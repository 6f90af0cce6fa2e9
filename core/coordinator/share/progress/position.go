package progress

import "github.com/quorate/quorate/protocol/adminrpc/lag"

// Position returns the part of the state that determines the group's lag.
func (s State) Position() lag.Position {
	p := lag.Position{Offset: s.Start, Share: true}
	for _, r := range s.Ranges {
		if r.Deliveries == 0 {
			p.Finished = append(p.Finished, lag.Run{First: r.First, Last: r.Last})
		}
	}
	return p
}
