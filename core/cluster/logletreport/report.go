// Package logletreport defines what a broker reports to the controller about its loglets, the consensus groups that
// replicate partitions. Reports travel as JSON between brokers of different versions, so a field keeps its name.
package logletreport

import (
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// A Report is what a broker tells the controller. Every part may be repeated, and is checked against the metadata.
type Report struct {
	Broker      int32 `json:"broker"`
	BrokerEpoch int64 `json:"broker_epoch"`

	Offers *[]metadata.Offer `json:"offers,omitempty"`
	Joins  []Join            `json:"joins,omitempty"`
	State  *State            `json:"standing,omitempty"`
}

// A Join says that a partition's leader holds its appends, and that every replica has the log durably up to End.
// The controller always answers with a later partition epoch.
type Join struct {
	Topic          metadata.UUID `json:"topic"`
	Partition      int32         `json:"partition"`
	PartitionEpoch int32         `json:"partition_epoch"`
	End            int64         `json:"end"`
}

// A State describes a loglet, as seen by its leader or by a member that knows of none.
type State struct {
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
	Abandoned bool       `json:"abandoned,omitempty"` // there has been no leader for loglet.Config.MaxLagTime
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
