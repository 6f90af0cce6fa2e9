// Package mirrors defines the calls that describe and manage mirrors, and their messages. A mirror copies topics from
// another cluster, its source, and has that source's name.
//
// Any broker answers the calls. Describe needs the permission to describe the cluster, and the others the one to alter it.
package mirrors

import (
	"time"

	"github.com/quorate/quorate/protocol/adminrpc"
)

// CallTimeout is how long a broker may work on a call. Describe takes at most a few seconds.
const CallTimeout = time.Minute

// The calls.
const (
	Create   adminrpc.Call[Order, Plan]         = "mirror.create"
	Describe adminrpc.Call[Query, []Status]     = "mirror.describe"
	Pause    adminrpc.Call[Selection, struct{}] = "mirror.pause"
	// Resume also lets stopped partitions try again. They stop again if the reason still holds.
	Resume  adminrpc.Call[Selection, struct{}] = "mirror.resume"
	Promote adminrpc.Call[Promotion, Promoted] = "mirror.promote"
	Delete  adminrpc.Call[Deletion, struct{}]  = "mirror.delete"
	// Uncopied asks the source for the matching topics that a mirror lacks, wholly or in part.
	Uncopied adminrpc.Call[Query, []Skipped] = "mirror.uncopied"
	// ReadSource serves mirrorverify.Verify. It also needs the permission to read the topic.
	ReadSource adminrpc.Call[Cursor, Page] = "mirror.read"
)

// Order creates a mirror. If the mirror exists, Topics are added to its patterns, and the other fields that are not nil
// replace its values. See Patterns for their syntax.
type Order struct {
	Source  string   `json:"source"`
	Topics  []string `json:"topics"`
	Exclude []string `json:"exclude"`
	Groups  []string `json:"groups"` // all by default; empty but not nil for none
	// ACLs says whether ACLs and quotas follow. Turning it off keeps those that have been copied.
	ACLs *bool `json:"acls"`
	// BytesPerSecond limits what all brokers together fetch. 0 means no limit.
	BytesPerSecond *int64 `json:"bytes_per_second"`
	// ReplicationFactor is for new topics. 0 means the source's, as far as there are brokers, but at least the default.
	ReplicationFactor *int16 `json:"replication_factor"`
	DryRun            bool   `json:"dry_run"`
}

// Plan is what an Order copies.
type Plan struct {
	Source    string `json:"source"`
	ClusterID string `json:"cluster_id"`
	// Created is false after a dry run, and if anything is Missing.
	Created bool           `json:"created"`
	Topics  []PlannedTopic `json:"topics"`
	Groups  []string       `json:"groups"` // with offsets in those topics
	ACLs    int            `json:"acls"`
	Quotas  int            `json:"quotas"`
	// Users have a password at the source, which cannot be read, and none here.
	Users   []string  `json:"users"`
	Skipped []Skipped `json:"skipped"`
	// Missing lists the permissions that the source's login lacks, such as "Read on topic orders".
	Missing  []string `json:"missing_permissions"`
	Warnings []string `json:"warnings"`
}

// PlannedTopic is a topic that is or will be mirrored.
type PlannedTopic struct {
	Name       string            `json:"name"`
	Partitions int               `json:"partitions"`
	Offsets    int64             `json:"offsets"` // at least as many as it has records; -1 if unknown
	Bytes      int64             `json:"bytes"`   // of one replica; -1 if unknown
	Settings   map[string]string `json:"settings"`
}

// Skipped is something that is not copied.
type Skipped struct {
	Kind   string `json:"kind"` // topic, setting, acl or quota
	Name   string `json:"name"` // of a setting: "TOPIC: KEY=VALUE" or "group GROUP: KEY=VALUE"
	Reason string `json:"reason"`
}

func (s Skipped) String() string { return s.Kind + " " + s.Name + ": " + s.Reason }

// Selection names a whole mirror, or some of its topics.
type Selection struct {
	Source string   `json:"source"`
	Topics []string `json:"topics"`
	// AcceptLoss lets Resume continue partitions that stopped because the source had deleted records or tombstones before
	// they were copied. Nothing continues a partition that has diverged.
	AcceptLoss bool `json:"accept_loss"`
}

// Promotion makes topics of one mirror writable, all or none.
type Promotion struct {
	Topics []string `json:"topics"`
	Force  bool     `json:"force"` // without asking the source
	// All refuses, unless Force is set, if the source has matching topics besides these and the promoted ones.
	All bool `json:"all"`
}

// Promoted is the result of a Promotion that has taken place.
type Promoted struct {
	Source string  `json:"source"`
	Topics []Topic `json:"topics"` // as last known before it
	Groups []Group `json:"groups"`
	// Late is not empty if the source may have got records after the last check. The command must then fail.
	Late     []string `json:"late"`
	Warnings []string `json:"warnings"`
}

// Deletion ends a mirror. Promoted topics, offsets and ACLs stay. It is refused while other topics remain, unless Topics
// is set, which deletes them here.
type Deletion struct {
	Source string `json:"source"`
	Topics bool   `json:"topics"`
}
