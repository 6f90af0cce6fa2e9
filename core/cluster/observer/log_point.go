package observer

import (
	"errors"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// ErrReplaced is returned when the cluster has replaced the metadata log that this observer was following.
var ErrReplaced = errors.New("the cluster's metadata log was replaced by a restore or a recovery while this node was running: restart this node, so that it reads the new log")

// logPoint is a position in a metadata log, with the broker epoch there. The epoch tells a log from its replacement,
// which uses the same positions again.
type logPoint struct {
	Position uint64 `json:"position"`
	Epoch    int64  `json:"epoch"` // the next broker epoch at Position
}

// sameLog reports whether p and known can be in the same log. Within one log, the epoch never falls and never jumps.
func (p logPoint) sameLog(known logPoint) bool {
	switch {
	case known.Position == 0:
		return true
	case p.Position <= known.Position && p.Epoch > known.Epoch:
		return false
	case p.Position >= known.Position && p.Epoch < known.Epoch:
		return false
	}
	return p.Epoch-known.Epoch < metadata.EpochJump
}
