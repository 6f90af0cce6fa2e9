package stalediskguard

import "fmt"

// LogPosition stores the applied position among the files of the metadata log, so that it is rolled back with them. It
// reveals an older copy before the backend starts, and thus before the copy can vote.
type LogPosition interface {
	// Read returns 0 if no intact position is stored, as in the log of an earlier release.
	Read() uint64
	// Write replaces the position durably.
	Write(uint64) error
}

// olderLog detects an older copy of the metadata log. It fails if the log's position is behind the one in the identity file.
// A sole voter is left to CheckLog: it cannot outvote another node, and a copy of its running disk may have the two
// positions from different moments.
func olderLog(s *state, dataDir string, logPosition LogPosition) error {
	if logPosition == nil || s.StoredBy == "" || s.Members.onlyVoter(s.Replica) {
		return nil
	}
	if found := logPosition.Read(); found != 0 && found < s.LogPosition {
		return fmt.Errorf("the metadata log in %s/consensus is an old copy, or was cut short: it is from position %d, and this node has applied position %d", dataDir, found, s.LogPosition)
	}
	return nil
}

// saveLogPosition records the applied position in the log's directory, and only then in the state, so that a crash cannot
// make the log look older.
func (k *Keeper) saveLogPosition() {
	s := k.handler.file.get()
	if k.logPosition == nil || s.StoredBy == "" || s.LogPosition == s.Position.Index || s.Members.onlyVoter(s.Replica) {
		return
	}
	err := k.logPosition.Write(s.Position.Index)
	if err == nil {
		k.handler.file.update(func(next *state) { next.LogPosition = s.Position.Index })
	} else if !k.logPositionFails { // a node must be able to run on a full disk
		k.handler.log.Warn("cannot record the applied position beside the metadata log; an older copy of the log would be noticed later", "error", err)
	}
	k.logPositionFails = err != nil
}
