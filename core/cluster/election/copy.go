package election

import (
	"cmp"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// LossRisk is why a replica may lack records that it once had. A greater value is graver. The numbers are stored
// and sent to other brokers.
type LossRisk uint8

const (
	// None means that the replica has kept running, or has found its log as it left it.
	None LossRisk = iota
	// Crashed means that the broker did not stop cleanly. That loses nothing, but a copy of a running
	// broker's disk looks the same.
	Crashed
	// Unsynced means that the broker crashed, and that the log or its end may never have reached the disk.
	Unsynced
	// Truncated means that the log is known to have lost records.
	Truncated
	// RolledBack means that the whole data directory is empty or an older copy.
	RolledBack
)

// String describes the risk to an operator.
func (r LossRisk) String() string {
	switch r {
	case None:
		return "intact"
	case Crashed:
		return "not stopped cleanly"
	case Unsynced:
		return "may have lost unsynced records"
	case Truncated:
		return "has lost records"
	default:
		return "on an empty or outdated disk"
	}
}

// Copy describes one replica's log.
type Copy struct {
	// LastEpoch is the leader epoch of the last record, or -1 if the log is empty.
	LastEpoch     int32    `json:"last_epoch"`
	End           int64    `json:"end"`
	HighWatermark int64    `json:"high_watermark"`
	LossRisk      LossRisk `json:"doubt,omitempty"`
}

// Compare returns a positive number if a is more complete than b, and 0 if they end with the same record. A later
// epoch outranks a longer log, whose surplus that epoch's leader did not have.
func Compare(a, b Copy) int {
	epochs, ends := cmp.Compare(a.LastEpoch, b.LastEpoch), cmp.Compare(a.End, b.End)
	if a.LastEpoch < 0 || b.LastEpoch < 0 { // retention may have emptied the log that is ahead
		return cmp.Or(ends, epochs)
	}
	return cmp.Or(epochs, ends)
}

// ReportCall is the name of the call that takes a Report to the controller. The answer is the controller's term:
// a controller keeps reports only in memory, so a broker repeats them when the term changes.
const ReportCall = "election.report"

// Report lists some of a broker's replicas that have no leader.
type Report struct {
	Broker      int32   `json:"broker"`
	BrokerEpoch int64   `json:"broker_epoch"`
	Entries     []Entry `json:"entries"`
}

// Entry is a replica's log in a leader epoch without a leader, during which it cannot grow.
type Entry struct {
	Topic       metadata.UUID `json:"topic"`
	Partition   int32         `json:"partition"`
	LeaderEpoch int32         `json:"leader_epoch"`
	Copy
}
