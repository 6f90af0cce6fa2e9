package reassignment

import (
	"fmt"
	"io"
	"strings"

	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/humanize"
)

// report is what a run would do, or has done.
type report struct {
	DryRun  bool         `json:"dry_run"`
	Moves   []move       `json:"moves"`
	Bytes   int64        `json:"bytes"`
	Elected int          `json:"elected"` // partitions that were handed to their preferred leader at the end
	Brokers []brokerLoad `json:"brokers"`
	// Drained and Next are for a drain. It has a next step only if it has succeeded; otherwise its error ends with one.
	Drained clearances `json:"drained,omitempty"`
	Next    string     `json:"next,omitempty"`

	verdict string
}

type brokerLoad struct {
	ID               int32  `json:"id"`
	Rack             string `json:"rack"`
	Replicas         change `json:"replicas"`
	PreferredLeaders change `json:"preferred_leaders"`
}

type change struct {
	Before int `json:"before"`
	After  int `json:"after"`
}

func (c change) String() string {
	if c.Before == c.After {
		return fmt.Sprint(c.After)
	}
	return fmt.Sprintf("%d -> %d", c.Before, c.After)
}

func (r *report) add(moves ...move) {
	for _, m := range moves {
		r.Moves, r.Bytes = append(r.Moves, m), r.Bytes+m.Bytes
	}
}

// compare fills in the load of the brokers.
func (r *report) compare(before, after *snapshot) {
	replicas, leaders := before.load()
	replicasAfter, leadersAfter := after.load()
	for _, b := range after.brokers {
		r.Brokers = append(r.Brokers, brokerLoad{b.ID, b.Rack, change{replicas[b.ID], replicasAfter[b.ID]}, change{leaders[b.ID], leadersAfter[b.ID]}})
	}
}

// load counts replicas and preferred leaders by broker. A partition that is moving counts where it comes from.
func (s *snapshot) load() (replicas, leaders map[int32]int) {
	replicas, leaders = map[int32]int{}, map[int32]int{}
	for k, p := range s.partitions {
		if under, ok := s.moving[k]; ok {
			p.replicas = under.from
		}
		leaders[p.replicas[0]]++
		for _, id := range p.replicas {
			replicas[id]++
		}
	}
	return replicas, leaders
}

func (r *report) printPlan(w io.Writer) error {
	if len(r.Moves) == 0 {
		return r.printBrokers(w, "nothing to move")
	}
	var rows [][]any
	for _, m := range r.Moves {
		note := ""
		if m.UnderWay {
			note = "under way"
		} else if !m.copies() && len(m.To) == len(m.From) {
			note = "leader only"
		}
		rows = append(rows, []any{m.Topic, m.Partition, humanize.IDs(m.From), humanize.IDs(m.To), output.If(!m.unsized, humanize.Bytes(m.Bytes)), note})
	}
	if err := output.Table(w, []string{"topic", "partition", "from", "to", "copy", "note"}, rows); err != nil {
		return err
	}
	fmt.Fprintln(w)
	return r.printBrokers(w, "would "+r.summary(future))
}

func (r *report) printResult(w io.Writer) error {
	lines := []string{"nothing to move"}
	if len(r.Moves) > 0 {
		lines[0] = r.summary(past)
	}
	if r.Elected > 0 {
		lines = append(lines, "elected the leaders of "+humanize.Plural(r.Elected, "partition"))
	}
	if r.verdict != "" {
		lines = append(lines, r.verdict)
	}
	if r.Next != "" {
		lines = append(lines, "next: "+r.Next)
	}
	return r.printBrokers(w, strings.Join(lines, "\n"))
}

// verbs are the words of a summary, in one tense.
type verbs struct{ move, add, remove, change string }

var (
	future = verbs{"move", "add", "remove", "change"}
	past   = verbs{"moved", "added", "removed", "changed"}
)

func (r *report) summary(v verbs) string {
	moved, added, removed, reordered, size := 0, 0, 0, 0, humanize.Bytes(r.Bytes)
	for _, m := range r.Moves {
		if m.unsized {
			size = "at least " + humanize.Bytes(r.Bytes)
		}
		growth := len(m.To) - len(m.From)
		moved += len(m.Added()) - max(0, growth)
		added += max(0, growth)
		removed += max(0, -growth)
		if !m.copies() && growth == 0 {
			reordered++
		}
	}
	var parts []string
	if moved > 0 || added+removed == 0 {
		parts = append(parts, v.move+" "+humanize.Plural(moved, "replica"))
	}
	if added > 0 {
		parts = append(parts, v.add+" "+humanize.Plural(added, "replica"))
	}
	if len(parts) > 0 {
		parts[len(parts)-1] += " (" + size + ")"
	}
	if removed > 0 {
		parts = append(parts, v.remove+" "+humanize.Plural(removed, "replica"))
	}
	if reordered > 0 {
		parts = append(parts, v.change+" the preferred leader of "+humanize.Plural(reordered, "partition"))
	}
	return strings.Join(parts, " and ")
}

func (r *report) printBrokers(w io.Writer, below string) error {
	var rows [][]any
	for _, b := range r.Brokers {
		rows = append(rows, []any{b.ID, b.Rack, b.Replicas, b.PreferredLeaders})
	}
	if err := output.Table(w, []string{"broker", "rack", "replicas", "preferred leaders"}, rows); err != nil {
		return err
	}
	_, err := fmt.Fprintf(w, "\n%s\n", below)
	return err
}
