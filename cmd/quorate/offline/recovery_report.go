package offline

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/configs"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/node/backup"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/core/view/phrase"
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

	// Undecided holds the first and last of the entries that are kept although they
	// are not known to be committed; 0 if there are none.
	Undecided [2]uint64 `json:"undecided_entries"`
	// Absent lists the partitions without a replica on a survivor.
	Absent []string `json:"partitions_without_a_replica"`
	// OutOfSync lists the partitions whose surviving replicas were not in sync.
	OutOfSync []string `json:"partitions_out_of_sync"`
	// OnBackend lists the partitions that a consensus backend replicated.
	OnBackend []string `json:"partitions_on_a_backend"`
	// Unknown lists the partitions on this node's disk that the metadata does not
	// assign to it.
	Unknown []string `json:"partitions_unknown"`
	// UnknownOnObservers is the same for the observers among the survivors.
	UnknownOnObservers []string `json:"partitions_unknown_on_observers"`

	mayHaveObservers bool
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
		Cluster: cfg.Cluster.ID, Node: cfg.Node.ID, Backend: cfg.Consensus.Backend, From: best.node, Has: backup.Inventory(best.image),
		Lost: []int32{}, Absent: []string{}, OutOfSync: []string{}, OnBackend: []string{}, UnknownOnObservers: []string{},
	}
	r.mayHaveObservers = best.image.FeatureLevel >= metadata.ObserversLevel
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

// Others names the nodes that must not come back with their old data.
func (r RecoveryReport) Others() string {
	if len(r.Lost) == 0 {
		return "the other nodes"
	}
	return "nodes " + phrase.IDs(r.Lost)
}

// Print writes the report for an operator who has to decide.
func (r RecoveryReport) Print(w io.Writer) error {
	fmt.Fprintf(w, "Recovery of cluster %s from node %d, backend %s. Surviving copies of the metadata log:\n\n", r.Cluster, r.Node, r.Backend)
	var rows [][]any
	for _, s := range r.Survivors {
		committed := fmt.Sprint(s.Committed)
		if s.Committed == s.Snapshot && s.Committed < s.LastIndex {
			committed = "not recorded"
		}
		rows = append(rows, []any{s.Node, s.Dir, s.Term, fmt.Sprintf("%d of term %d", s.LastIndex, s.LastTerm), committed, s.Written.Format(time.DateTime)})
	}
	if err := output.Table(w, []string{"node", "data directory", "term", "last entry", "known committed", "last written"}, rows); err != nil {
		return err
	}
	fmt.Fprintf(w, "\nTaken from node %d: %s.\n\nWhat may be lost:\n", r.From, r.Has)
	for _, line := range r.losses() {
		fmt.Fprintf(w, "  - %s\n", line)
	}
	if r.mayHaveObservers && len(r.Lost) > 0 {
		fmt.Fprintln(w, "\nAn observer counts as lost here unless --survivor names it. It can be started again, and keeps the directories of partitions that\nthis metadata does not assign to it. Name it to see those partitions.")
	}
	_, err := fmt.Fprintf(w, "\nNode %d becomes the only voter. The lost nodes (%s) must never be started with their old data again.\n\n", r.Node, cmp.Or(phrase.IDs(r.Lost), "none"))
	return err
}

// losses describes the losses in sentences.
func (r RecoveryReport) losses() []string {
	i := slices.IndexFunc(r.Survivors, func(s SurvivorReport) bool { return s.Node == r.From })
	from := r.Survivors[i]
	out := []string{fmt.Sprintf("Every change to topics, settings and leaders after entry %d of term %d: only the lost nodes had these changes. Node %d's log was last written at %s.",
		from.LastIndex, from.LastTerm, from.Node, from.Written.Format(time.DateTime))}
	if r.Undecided[0] > 0 {
		out = append(out, fmt.Sprintf("Entries %d to %d are kept, although they may not have been committed. They may include changes that were reported as failed.", r.Undecided[0], r.Undecided[1]))
	}
	if n := len(r.Unknown); n > 0 {
		out = append(out, fmt.Sprintf("Access to %s on node %d's disk, which the metadata does not assign to the node. Their directories are kept, and quorate consensus snapshot restore --keep brings them back: %s.", phrase.Plural(n, "partition"), r.Node, some(r.Unknown)))
	}
	if n := len(r.UnknownOnObservers); n > 0 {
		out = append(out, fmt.Sprintf("Access to %s on observers, which the metadata does not assign to them. Their directories are kept, and quorate consensus snapshot restore --keep brings them back: %s.", phrase.Plural(n, "partition"), some(r.UnknownOnObservers)))
	}
	out = append(out, "Records that were acknowledged with acks=1, or by leaders that are not recorded in this log.")
	if n := len(r.Absent); n > 0 {
		out = append(out, fmt.Sprintf("All records of %s without a replica on a remaining node. They are unavailable until their topics are deleted or their replicas restored: %s.", phrase.Plural(n, "partition"), some(r.Absent)))
	}
	if n := len(r.OutOfSync); n > 0 {
		out = append(out, fmt.Sprintf("The newest records of %s whose surviving replicas were not in sync. These partitions stay without a leader: %s.", phrase.Plural(n, "partition"), some(r.OutOfSync)))
	}
	if n := len(r.OnBackend); n > 0 {
		out = append(out, fmt.Sprintf("The newest records of %s that a consensus backend replicated: a majority acknowledged them, and the survivors keep only what had reached their disks: %s.", phrase.Plural(n, "partition"), some(r.OnBackend)))
	}
	return out
}

// maxNamed is the maximum number of partitions listed; -o json lists them all.
const maxNamed = 20

func some(names []string) string {
	if len(names) <= maxNamed {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more (-o json lists them all)", strings.Join(names[:maxNamed], ", "), len(names)-maxNamed)
}

// strayNames returns the sorted partition names for a recovery report.
func strayNames(strays []replica.Stray) []string {
	names := []string{}
	for _, s := range strays {
		names = append(names, s.String())
	}
	slices.Sort(names)
	return names
}
