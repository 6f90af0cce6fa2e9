package loglet

import (
	"context"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// Controller passes reports to the active controller. After an error, a report may still take effect.
type Controller interface {
	ReportLoglets(ctx context.Context, r Report) error
}

// A Report is what a broker tells the controller. Every part may be repeated, and is checked against the metadata.
type Report struct {
	Broker      int32 `json:"broker"`
	BrokerEpoch int64 `json:"broker_epoch"`

	Offers   *[]metadata.Offer `json:"offers,omitempty"`
	Joins    []Join            `json:"joins,omitempty"`
	Standing *Standing         `json:"standing,omitempty"`
}

// A Join says that a partition's leader holds its appends, and that every replica has the log durably up to End.
// The controller always answers with a later partition epoch.
type Join struct {
	Topic          metadata.UUID `json:"topic"`
	Partition      int32         `json:"partition"`
	PartitionEpoch int32         `json:"partition_epoch"`
	End            int64         `json:"end"`
}

// A Standing is the state of a loglet, from its leader or from a member that knows of none.
type Standing struct {
	Loglet consensus.GroupID `json:"loglet"`
	Terms  int32             `json:"terms"`
	Leads  bool              `json:"leads,omitempty"`

	// From the leader.
	InSync []int32  `json:"in_sync,omitempty"`
	Stays  bool     `json:"stays,omitempty"` // it cannot hand over to the preferred leader
	Ending string   `json:"ending,omitempty"`
	Sealed []Sealed `json:"sealed,omitempty"`
	// Epochs has the broker epochs in which the holders reported. A disk may lose records across a restart.
	Epochs map[int32]int64 `json:"epochs,omitempty"`

	// From a member without a leader, or a leader that lacks a partition.
	Records   int64      `json:"records,omitempty"`   // committed, in all its partitions; counts if some member sends no Copies
	Abandoned bool       `json:"abandoned,omitempty"` // there has been no leader for Config.MaxLagTime
	Copies    []SlotCopy `json:"copies,omitempty"`    // by slot
	Unread    bool       `json:"unread,omitempty"`    // the backend's log may have records that Copies does not count yet
}

// A SlotCopy is a member's log of one partition.
type SlotCopy struct {
	Slot uint32 `json:"slot"`
	election.Copy
}

// Sealed names the brokers that have every record of a sealed partition durably.
type Sealed struct {
	Topic     metadata.UUID `json:"topic"`
	Partition int32         `json:"partition"`
	Slot      uint32        `json:"slot"`
	Holders   []int32       `json:"holders"`
}

// MaxReported bounds the partitions in one report.
const MaxReported = 2000

// ProgressCall is the name of the call in which a member sends its Progress and gets an Outlook.
const ProgressCall = "loglet.progress"

// progressLane keeps the calls apart from requests that wait.
const progressLane = "loglet"

// Peers makes calls to other brokers. *interbroker.Pool implements it.
type Peers interface {
	Call(ctx context.Context, broker int32, lane, name string, args, result any) (bulk []byte, err error)
}

// Progress is a member's report to its leader.
type Progress struct {
	Loglet  consensus.GroupID `json:"loglet"`
	Broker  int32             `json:"broker"`
	Replica uint64            `json:"replica"`
	Applied uint64            `json:"applied"`
	Bytes   int64             `json:"bytes"`  // in the entries up to Applied
	Synced  uint64            `json:"synced"` // its partitions are durable up to this index
	Broken  string            `json:"broken,omitempty"`
	// Lacks lists, in order, the slots to which Broken applies. If it is empty, Broken applies to all.
	Lacks []uint32 `json:"lacks,omitempty"`
	// Epoch is the broker's, or 0 from an earlier version.
	Epoch int64 `json:"epoch,omitempty"`
	// Fenced is the index of the member's image if that shows the leader as down, which a leader that is cut off
	// from the metadata cannot see.
	Fenced uint64 `json:"fenced,omitempty"`
}

// An Outlook is the leader's answer.
type Outlook struct {
	Stable  uint64 `json:"stable"` // every member has synced up to this index
	Members []Lag  `json:"members"`
}

// Lag is how far a member is behind the leader.
type Lag struct {
	Broker int32         `json:"broker"`
	InSync bool          `json:"in_sync"`
	Bytes  int64         `json:"bytes"`  // that it has yet to apply; -1 if it has not reported
	Time   time.Duration `json:"time"`   // since it last had everything, to within Config.ReportInterval
	Silent time.Duration `json:"silent"` // since its last report
	Broken string        `json:"broken,omitempty"`
}
