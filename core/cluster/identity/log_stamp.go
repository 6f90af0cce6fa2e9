package identity

import "fmt"

// LogStamp is a number that lies among the files of the metadata log, and so goes back with a copy of them. It shows such a
// copy before the backend starts, and thus before it can vote.
type LogStamp interface {
	// Read returns 0 if there is no intact stamp, as in the log of an earlier release.
	Read() uint64
	// Write replaces the stamp durably.
	Write(uint64) error
}

// olderLog returns a fault if the log's stamp is behind the one that the data directory remembers. The only voter can outvote no
// one, and is left to CheckLog: a copy of its running disk may have the two stamps from different moments.
func olderLog(s *state, dataDir string, stamp LogStamp) error {
	if stamp == nil || s.StoredBy == "" || s.Members.onlyVoter(s.Replica) {
		return nil
	}
	if found := stamp.Read(); found != 0 && found < s.LogStamp {
		return fmt.Errorf("the metadata log in %s/consensus is an old copy, or was cut short: it is from position %d, and this node has applied position %d", dataDir, found, s.LogStamp)
	}
	return nil
}

// stampLog notes the applied position in the log's directory, and only then in the state, so that a crash cannot make the
// log look older.
func (k *Keeper) stampLog() {
	s := k.witness.file.get()
	if k.stamp == nil || s.StoredBy == "" || s.LogStamp == s.Position.Index || s.Members.onlyVoter(s.Replica) {
		return
	}
	err := k.stamp.Write(s.Position.Index)
	if err == nil {
		k.witness.file.update(func(next *state) { next.LogStamp = s.Position.Index })
	} else if !k.stampFails { // a node must be able to run on a full disk
		k.witness.log.Warn("cannot stamp the metadata log; an older copy of it would be noticed later", "error", err)
	}
	k.stampFails = err != nil
}
