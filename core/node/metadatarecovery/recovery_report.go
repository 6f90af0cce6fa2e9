package metadatarecovery

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/metadatarecovery/restoreplan"
	"github.com/quorate/quorate/core/node/snapshotfile"
	"github.com/quorate/quorate/core/replication/partitiondirs"
)

// RecoveryReport describes what a recovery would do and what it would lose.
type RecoveryReport struct {
	Cluster   string           `json:"cluster"`
	Node      int32            `json:"node"` // the recovering node
	Backend   string           `json:"backend"`
	Survivors []SurvivorReport `json:"survivors"`
	From      int32            `json:"from"`              // the node whose metadata is taken
	Archive   string           `json:"archive,omitempty"` // the archive used instead, if any
	Has       string           `json:"has"`
	Lost      []int32          `json:"lost_nodes"`

	// Compared reports that the archive was compared with the node's own metadata. LeftOut then lists the users, ACLs and
	// settings for access that do not become what they are in the archive.
	Compared bool                 `json:"compared"`
	LeftOut  []restoreplan.Change `json:"access_left_out"`
	// Undecided holds the first and last of the entries that are kept although they
	// are not known to be committed; 0 if there are none.
	Undecided [2]uint64 `json:"undecided_entries"`
	// Absent lists the partitions without a replica on a survivor.
	Absent []string `json:"partitions_without_a_replica"`
	// OutOfSync lists the partitions whose surviving replicas were not in sync.
	OutOfSync []string `json:"partitions_out_of_sync"`
	// OnBackend lists the partitions that a consensus backend replicated.
	OnBackend []string `json:"partitions_on_a_backend"`
	// UnreadTopics says, by node, which backend logs for topics cannot be read, and why.
	UnreadTopics map[int32][]string `json:"unread_topic_logs,omitempty"`
	// Unknown lists the partitions on this node's disk that the metadata does not
	// assign to it.
	Unknown []string `json:"partitions_unknown"`
	// UnknownOnObservers is the same for the observers among the survivors.
	UnknownOnObservers []string `json:"partitions_unknown_on_observers"`
}

// SurvivorReport describes one surviving copy of the metadata log.
type SurvivorReport struct {
	Node      int32     `json:"node"`
	Dir       string    `json:"data_dir"`
	Term      uint64    `json:"term"`
	LastTerm  uint64    `json:"last_term"`
	LastIndex uint64    `json:"last_index"`
	Committed uint64    `json:"known_committed"`
	Snapshot  uint64    `json:"snapshot"`
	Written   time.Time `json:"last_written"`
}

func newRecoveryReport(cfg configs.Config, found, observers []survivor, best survivor) RecoveryReport {
	r := RecoveryReport{
		Cluster: cfg.Cluster.ID, Node: cfg.Node.ID, Backend: cfg.Consensus.Backend, From: best.node, Has: snapshotfile.Inventory(best.image),
		LeftOut: []restoreplan.Change{},
		Lost:    []int32{}, Absent: []string{}, OutOfSync: []string{}, OnBackend: []string{}, UnknownOnObservers: []string{},
	}
	var alive []int32
	for _, o := range observers {
		alive = append(alive, o.node)
	}
	for _, s := range found {
		alive = append(alive, s.node)
		r.Survivors = append(r.Survivors, SurvivorReport{
			Node: s.node, Dir: s.dir, Term: s.extent.Term, LastTerm: s.extent.LastTerm, LastIndex: s.extent.LastIndex,
			Committed: s.extent.Committed, Snapshot: s.extent.SnapshotIndex, Written: s.written,
		})
	}
	for b := range best.image.Brokers() {
		if !slices.Contains(alive, b.ID) {
			r.Lost = append(r.Lost, b.ID)
		}
	}
	slices.Sort(r.Lost)
	if e := best.extent; e.Committed < e.LastIndex {
		r.Undecided = [2]uint64{e.Committed + 1, e.LastIndex}
	}
	r.addPartitions(best.image, alive)
	return r
}

func (r *RecoveryReport) addPartitions(img *metadata.Image, alive []int32) {
	among := func(replicas []int32) bool {
		return slices.ContainsFunc(replicas, func(id int32) bool { return slices.Contains(alive, id) })
	}
	for t := range img.Topics() {
		for n, p := range t.Partitions {
			name := fmt.Sprintf("%s-%d", t.Name, n)
			switch {
			case !among(p.Replicas):
				r.Absent = append(r.Absent, name)
			case !among(p.Candidates()):
				r.OutOfSync = append(r.OutOfSync, name)
			case p.OnLoglet():
				r.OnBackend = append(r.OnBackend, name)
			}
		}
	}
	slices.Sort(r.Absent)
	slices.Sort(r.OutOfSync)
	slices.Sort(r.OnBackend)
}

// strayNames returns the sorted partition names for a recovery report.
func strayNames(strays []partitiondirs.Stray) []string {
	names := []string{}
	for _, s := range strays {
		names = append(names, s.String())
	}
	slices.Sort(names)
	return names
}
