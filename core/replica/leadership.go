package replica

import (
	"slices"

	"github.com/quorate/quorate/core/metadata"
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
	mine           bool    // this broker leads
	// epochStart is the log's end when this broker became the leader, or 0 on a follower.
	epochStart int64
	settings   *settings
}

// leadershipOf returns what an image says about a partition. epochStart is left out.
func leadershipOf(self int32, part *metadata.Partition, s *settings) *leadership {
	return &leadership{
		leader:         part.Leader,
		epoch:          part.LeaderEpoch,
		partitionEpoch: part.PartitionEpoch,
		uncleanEpoch:   part.UncleanEpoch,
		replicas:       part.Replicas,
		isr:            part.ISR,
		adding:         part.Adding,
		mine:           part.Leader == self,
		settings:       s,
	}
}

// minISR returns min.insync.replicas, capped by the number of replicas. Replicas being added count
// once their reassignment is complete.
func (l *leadership) minISR() int { return min(l.settings.minISR, len(l.replicas)-len(l.adding)) }

// underMinISR reports whether acks=all must be refused.
func (l *leadership) underMinISR() bool { return len(l.isr) < l.minISR() }

func (l *leadership) inISR(id int32) bool { return slices.Contains(l.isr, id) }
