package observer

import "errors"

// ErrReplaced is returned when the cluster runs another metadata log than the one that this
// observer has followed.
var ErrReplaced = errors.New("the cluster's metadata log was replaced by an import, a restore or a recovery while this node was running: restart this node, so that it reads the new log")

// epochJump is more registrations than an observer can miss. Import, restore and recovery raise the
// next broker epoch to the clock's microseconds (metadata.Image.AheadOfLogs), so they skip at least
// as many if they are a second apart.
const epochJump = 1_000_000

// mark is a place in a metadata log. Positions start again in a log that replaces another, so
// they cannot tell the two apart, but together with the broker epochs they can.
type mark struct {
	Position uint64 `json:"position"`
	Epoch    int64  `json:"epoch"` // the next broker epoch at Position
}

// sameLog reports whether m can be a place in the log that reached known.
func (m mark) sameLog(known mark) bool {
	switch {
	case known.Position == 0:
		return true
	case m.Position <= known.Position && m.Epoch > known.Epoch:
		return false
	case m.Position >= known.Position && m.Epoch < known.Epoch:
		return false
	}
	return m.Epoch-known.Epoch < epochJump
}
