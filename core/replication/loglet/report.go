package loglet

import (
	"context"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/logchecksum"
	"github.com/quorate/quorate/core/cluster/logletreport"
	"github.com/quorate/quorate/core/storage/minfreespace"
)

// Controller passes reports to the active controller. After an error, a report may still take effect.
type Controller interface {
	ReportLoglets(ctx context.Context, r logletreport.Report) error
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
	Pace(broker int32) interbroker.Pace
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
	// Checksum is the log's checksum at Synced, if it has one.
	Checksum logchecksum.Sum `json:"checksum,omitempty"`
	// Lacks lists, in order, the slots to which Broken applies. If it is empty, Broken applies to all.
	Lacks []uint32 `json:"lacks,omitempty"`
	// Epoch is the broker's.
	Epoch int64 `json:"epoch,omitempty"`
	// Fenced is the index of the member's image if that shows the leader as down, which a leader that is cut off
	// from the metadata cannot see.
	Fenced uint64 `json:"fenced,omitempty"`
	// SlowSync is the longest recent sync of the member's backend.
	SlowSync time.Duration `json:"slow_sync,omitempty"`
	// Space is the level of the member's disk, which has Room for this many bytes after Bytes.
	Space minfreespace.Level `json:"space,omitempty"`
	Room  int64              `json:"room,omitempty"`
	// Starts holds, by slot, the log starts before which the member has recently turned consumers away.
	Starts map[uint32]int64 `json:"starts,omitempty"`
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
