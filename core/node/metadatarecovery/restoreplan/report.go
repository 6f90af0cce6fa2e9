package restoreplan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/partitiondirs"
)

// Report describes a plan to the operator of one node.
type Report struct {
	Nodes []int32 `json:"nodes"` // that take part
	// Observers lists those of them that get no replica of the new log.
	Observers []int32 `json:"observers"`
	// Absent lists the brokers that do not take part.
	Absent []int32 `json:"absent_nodes"`
	// Compared is false if no metadata log or copy could be read. Changes then lists everything in the file.
	Compared bool     `json:"compared"`
	Changes  []Change `json:"changes"`
	// LeftOut lists the users, ACLs and settings for access that do not become what they are in the file.
	LeftOut []Change `json:"access_left_out"`
	// Expiries lists the restored settings that would delete records, by topic.
	Expiries []Expiry `json:"expiries"`
	// Source describes the present metadata, which takes the place of a file if none was given. It is nil unless Compared.
	Source *Source `json:"present_metadata,omitempty"`
	// Others lists the histories of the metadata that are set aside.
	Others []OtherHistory `json:"other_histories"`
	// Diverged lists the records of other histories that are set aside, on all nodes.
	Diverged []Divergence `json:"diverged_records"`
	// Overtaken lists the replicas whose last records the others have deleted or compacted. A store may have lost those, so they
	// are set aside, although they have probably just missed a deletion.
	Overtaken []Divergence `json:"overtaken_records"`
	// Doubts lists the records that stay, although another history may have deleted them.
	Doubts []DoubtfulDeletion `json:"doubtful_deletions"`

	// Backend runs the new log, and FormerBackend ran the old one.
	Backend       string `json:"backend"`
	FormerBackend string `json:"former_backend"`
	// FormerPlugin is the name that the plugin of FormerBackend has reported, if that is known.
	FormerPlugin string `json:"former_plugin,omitempty"`
	// Configured reports that the members' config files have chosen Backend.
	Configured bool `json:"backend_configured"`
	// LeftBehind lists the topics that will return to FormerBackend if that runs again.
	LeftBehind []string `json:"topics_of_former_backend"`

	// These lists of partitions are empty if the plan is partial.
	Moved   []string `json:"partitions_moved"`   // stay on other brokers than in the file
	Empty   []string `json:"partitions_empty"`   // have no copy on any node
	Offline []string `json:"partitions_offline"` // may have copies only on absent nodes
	Behind  []string `json:"partitions_behind"`  // may have newer records on absent nodes or lost disks
	// OnBackend lists the partitions that a consensus backend replicated. They start on in-sync replicas.
	OnBackend []string `json:"partitions_on_a_backend"`

	// SetAside and BroughtBack concern this node's disk.
	SetAside    []Directory `json:"set_aside"`
	BroughtBack []Directory `json:"brought_back"`
}

// Change is one difference between the present metadata and the restored.
type Change struct {
	Kind   string `json:"kind"` // topic, config, user, acl or quota
	Name   string `json:"name"`
	Change string `json:"change"` // comes back, goes or changes; if it is left out, stays or stays deleted
	Detail string `json:"detail"`
}

// OtherHistory is a history of the metadata that some nodes have followed, and that is not kept.
type OtherHistory struct {
	Nodes []int32 `json:"nodes"`
	// Differences compares it with the present metadata. Each Change is "only kept", "only set aside" or "differs".
	Differences []Change `json:"differences"`
}

// Divergence describes a node's records that may have been acknowledged, and that a partition does not keep.
type Divergence struct {
	Partition string  `json:"partition"`
	Kept      []int32 `json:"kept_nodes"` // have the history that it keeps; none if it starts empty
	Node      int32   `json:"node"`
	// From may be too low if the logs no longer overlap.
	From int64 `json:"from"`
	End  int64 `json:"end"`
}

// DoubtfulDeletion describes offsets that a node has deleted in another history. Nothing shows which of them had the records
// that the partition keeps.
type DoubtfulDeletion struct {
	Partition string `json:"partition"`
	Node      int32  `json:"node"`
	From      int64  `json:"from"`
	End       int64  `json:"end"`
}

// Directory is a partition on this node's disk.
type Directory struct {
	Partition string `json:"partition"`
	TopicID   string `json:"topic_id"`
	Bytes     int64  `json:"bytes"`
	// Aside is its name while it is set aside. A dry run does not know the new names.
	Aside string `json:"directory,omitempty"`
}

func directoryOf(c partitiondirs.Copy) Directory {
	d := Directory{Partition: c.Name(), TopicID: c.TopicID.String(), Bytes: c.Bytes}
	if c.Aside {
		d.Aside = c.Dir
	}
	return d
}

// Report describes the plan for a node that takes part.
func (p *Plan) Report(node int32) Report {
	notes := p.notes
	if p.in.Partial {
		notes.moved, notes.empty, notes.offline, notes.behind = nil, nil, nil, nil
	}
	r := Report{
		Absent: list(slices.DeleteFunc(slices.Sorted(maps.Keys(p.brokers)), p.takesPart)), Compared: p.Present != nil,
		Changes: changes(p.present(), p.Image), LeftOut: p.access().LeftOut(p.Image),
		Observers: []int32{}, SetAside: []Directory{}, BroughtBack: []Directory{},
		Moved: list(notes.moved), Empty: list(notes.empty), Offline: list(notes.offline), Behind: list(notes.behind),
		Expiries: list(p.expiries), OnBackend: list(notes.onBackend), Others: p.otherHistories(),
		Diverged: list(p.diverged), Overtaken: list(p.overtaken), Doubts: list(p.doubts),
		Source: p.Source(), Backend: p.Backend, FormerBackend: p.former, Configured: p.Configured, LeftBehind: list(p.topicsLeftBehind()),
	}
	for _, s := range p.in.Surveys {
		offer, _ := p.present().Offer(s.Node, p.former)
		r.FormerPlugin = cmp.Or(r.FormerPlugin, offer.Plugin)
		r.Nodes = append(r.Nodes, s.Node)
		if !p.IsMember(s.Node) {
			r.Observers = append(r.Observers, s.Node)
		}
		if s.Node != node {
			continue
		}
		for _, c := range s.Copies {
			switch used := p.used[location{node, c.Dir}]; {
			case used && c.Aside:
				r.BroughtBack = append(r.BroughtBack, directoryOf(c))
			case !used && !c.Aside:
				r.SetAside = append(r.SetAside, directoryOf(c))
			}
		}
	}
	return r
}

func (p *Plan) otherHistories() []OtherHistory {
	words := map[string]string{"comes back": "only kept", "goes": "only set aside", "changes": "differs"}
	all := []OtherHistory{}
	for _, b := range p.history.others {
		differences := changes(b.head().image, p.Present)
		for i := range differences {
			d := &differences[i]
			d.Change = words[d.Change]
			if d.Kind == "user" {
				d.Detail = "" // it would speak of a file
			}
		}
		all = append(all, OtherHistory{Nodes: b.nodes(), Differences: differences})
	}
	return all
}

// HasOtherHistory reports whether a node's own metadata belongs to a history that is set aside.
func (p *Plan) HasOtherHistory(node int32) bool {
	return slices.ContainsFunc(p.history.others, func(b branch) bool { return b.has(node) })
}

// list never returns nil, so that JSON has an empty list instead of null.
func list[T any](items []T) []T { return append([]T{}, items...) }

// changes lists the differences in topics, settings, users, ACLs and quotas. It omits brokers, partitions and counters,
// which follow the disks and not the file.
func changes(present, restored *metadata.Image) []Change {
	out := []Change{}
	for _, d := range metadata.Diff(present, restored) {
		if !slices.Contains([]string{"topic", "config", "user", "acl", "quota"}, d.Kind) {
			continue
		}
		c := Change{Kind: d.Kind, Name: d.Name}
		switch {
		case d.A == nil:
			c.Change, c.Detail = "comes back", detail(d.Field, *d.B)
		case d.B == nil:
			c.Change, c.Detail = "goes", detail(d.Field, *d.A)
		default:
			c.Change, c.Detail = "changes", fmt.Sprintf("%s from %s to %s", d.Field, *d.A, *d.B)
		}
		switch d.Kind {
		case "acl":
			c.Detail = "" // the name is the whole rule
		case "user":
			c.Detail = passwordDetail(d)
		}
		out = append(out, c)
	}
	return out
}

func detail(field, value string) string {
	if field == "" {
		return value
	}
	return field + " " + cmp.Or(value, `""`)
}

func passwordDetail(d metadata.Difference) string {
	switch {
	case d.B != nil && d.Field == "":
		return "with the password in the file"
	case d.B != nil:
		return "the " + d.Field + " password in the file is valid again"
	case d.Field != "":
		return "only the " + d.Field + " password"
	}
	return ""
}
