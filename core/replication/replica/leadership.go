package replica

import (
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/replica/housekeeping"
	"github.com/quorate/quorate/core/storage/log"
)

// leadership is a partition's state in one image. It is immutable once published, so Append and Read
// need no lock.
type leadership struct {
	leader         int32
	epoch          int32
	partitionEpoch int32
	uncleanEpoch   int32 // the last epoch started by an unclean election, or 0
	replicas, isr  []int32
	adding         []int32 // replicas that a reassignment is still adding
	elr            []int32 // see metadata.Partition.ELR
	mine           bool    // this broker leads
	movingAway     bool    // a reassignment is removing this replica
	mirrored       bool    // a mirror writes in this epoch, and clients do not
	// epochStart is the log's end when this broker became the leader, or 0 on a follower.
	epochStart int64
	// withheld means that this broker leads, but serves nothing until its log continues the tiered records.
	withheld bool
	settings *settings

	via   replication    // the replication that published this leadership
	slot  *metadata.Slot // nil unless the partition is on a loglet or joining one
	terms int32          // the loglet's Terms in the same image
	held  bool           // writes wait for a change of replication
	// moves are the latest epochs that a change of replication has begun, as far as this process has seen them.
	moves []int32
}

// maxMoves bounds leadership.moves.
const maxMoves = 16

// movesAfter returns moves for the leadership that follows prev, which may be nil.
func (l *leadership) movesAfter(prev *leadership) []int32 {
	switch {
	case prev == nil || l.uncleanEpoch != prev.uncleanEpoch:
		return nil
	case l.epoch == prev.epoch+1 && l.onLoglet() != prev.onLoglet():
		kept := prev.moves[max(0, len(prev.moves)-maxMoves+1):]
		return append(slices.Clone(kept), l.epoch)
	}
	return prev.moves
}

// continuedUntil returns the last epoch that counts as the same one for consumers. A change of replication begins an
// epoch, but keeps every record.
func (l *leadership) continuedUntil(epoch int32) int32 {
	for epoch >= 0 && slices.Contains(l.moves, epoch+1) {
		epoch++
	}
	return epoch
}

// forConsumer returns the epoch to check in place of the one that a consumer names. Fencing would protect nothing after a
// change of replication, and would stall clients that limit how often they ask for metadata: franz-go for five seconds.
// l may be nil.
func (l *leadership) forConsumer(named int32) int32 {
	if l == nil {
		return named
	}
	return l.continuedUntil(named)
}

// leadershipOf returns what an image says about a partition. epochStart is left out.
func leadershipOf(self int32, a assignment) *leadership {
	part := a.part
	return &leadership{
		leader:         part.Leader,
		epoch:          part.LeaderEpoch,
		partitionEpoch: part.PartitionEpoch,
		uncleanEpoch:   part.UncleanEpoch,
		replicas:       part.Replicas,
		isr:            part.ISR,
		adding:         part.Adding,
		elr:            part.ELR,
		mine:           part.Leader == self,
		movingAway:     slices.Contains(part.Removing, self),
		settings:       a.settings,
		slot:           part.Slot,
		terms:          a.terms,
		mirrored:       a.mirrored,
	}
}

// minISR returns min.insync.replicas, capped by the number of replicas. Replicas being added count
// once their reassignment is complete.
func (l *leadership) minISR() int {
	replicas := len(l.replicas) - len(l.adding)
	least := l.settings.minISR.For(replicas)
	if l.promisesMajority() {
		least = max(least, metadata.Majority(replicas))
	}
	return min(least, replicas)
}

func (l *leadership) onLoglet() bool { return l.slot != nil && l.slot.Stage != metadata.Joining }

// promisesMajority reports whether an acknowledgement means the disks of a majority, as with a consensus backend. That
// holds for a topic that asks for one even while it uses in-sync replicas.
func (l *leadership) promisesMajority() bool {
	return l.slot != nil || l.settings.wantsBackend && (len(l.replicas)-len(l.adding))%2 == 1
}

// awaitsAll reports whether an acknowledgement waits for the high watermark.
func (l *leadership) awaitsAll(acks int16) bool {
	return acks == AcksAll || acks == AcksLeader && l.promisesMajority()
}

func (l *leadership) syncMode() log.SyncMode {
	switch {
	case l.onLoglet():
		return log.SyncElsewhere
	case l.promisesMajority():
		return log.SyncAlways
	}
	return l.settings.log.Sync
}

// syncsLazily reports whether records are acknowledged before they are on any disk.
func (l *leadership) syncsLazily() bool {
	return l.syncMode() == log.SyncInterval || l.syncMode() == log.SyncOS
}

// mayLose reports whether a leader may lack records that were acknowledged, because it had them
// only in its page cache or was elected without them.
func (l *leadership) mayLose() bool { return l.settings.unclean || l.syncMode() != log.SyncAlways }

func (l *leadership) logConfig() log.Config {
	cfg := l.settings.log
	cfg.Sync = l.syncMode()
	return cfg
}

func (l *leadership) flushPolicy() housekeeping.FlushPolicy {
	policy := l.settings.flush
	policy.Sync = l.syncMode()
	return policy
}

// underMinISR reports whether acks=all must be refused.
func (l *leadership) underMinISR() bool { return len(l.isr) < l.minISR() }

func (l *leadership) inISR(id int32) bool { return slices.Contains(l.isr, id) }
