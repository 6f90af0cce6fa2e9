package consensus

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/node/offline"
	"github.com/quorate/quorate/core/node/restoreplan"
	"github.com/quorate/quorate/core/view/phrase"
)

// restoreText puts a report into words.
type restoreText offline.RestoreReport

// print writes the changes, and what the operator does next.
func (r restoreText) print(w io.Writer) error {
	var b strings.Builder
	if r.DryRun {
		fmt.Fprintf(&b, "Dry run of restoring %s on node %d. Nothing was changed.\n", r.File, r.Node)
	} else {
		fmt.Fprintf(&b, "Restored %s on node %d: %s.\n", r.File, r.Node, r.Has)
	}
	r.printScope(&b)
	if err := r.printChanges(&b); err != nil {
		return err
	}
	for _, note := range []struct {
		partitions []string
		text       string
	}{
		{r.Moved, "Partitions that stay on the brokers that have their records, not on those in the file"},
		{r.Empty, "Partitions that start empty, because no node has their records (tiered ones get their uploads back, except for the last transactions)"},
		{r.Offline, "Partitions without a leader, because only a lost node may have their records"},
		{r.Behind, "Partitions whose newest records may be on a lost node or disk only"},
		{r.OnBackend, "Partitions that start on in-sync replicas with the records of their consensus backend, and then return to it"},
		{r.UnreadTopics, "Logs for topics that this node has set aside unread. After a crash, their last records survive only if another node has read its copy"},
	} {
		if len(note.partitions) > 0 {
			fmt.Fprintf(&b, "\n%s: %s.\n", note.text, some(note.partitions))
		}
	}
	if err := printDirectories(&b, "Set aside on this node, and never removed (--keep TOPIC keeps a topic or brings it back)", r.SetAside); err != nil {
		return err
	}
	if err := printDirectories(&b, "Brought back on this node", r.BroughtBack); err != nil {
		return err
	}
	r.printNextSteps(&b)
	_, err := io.WriteString(w, b.String())
	return err
}

// printScope says what the report is based on.
func (r restoreText) printScope(w io.Writer) {
	switch {
	case r.Partial:
		fmt.Fprintf(w, "Not every node answered, so this is based on node %d alone. The restore itself needs every node, also these: %s.\n", r.Node, phrase.IDs(r.Absent))
	case len(r.Absent) > 0:
		fmt.Fprintf(w, "These nodes do not take part, and cannot return with their old metadata log: %s.\n", phrase.IDs(r.Absent))
	}
	if len(r.Observers) > 0 && !r.Partial {
		fmt.Fprintf(w, "These nodes are observers afterwards, with their partitions but no metadata log: %s.\n", phrase.IDs(r.Observers))
	}
	if r.Unreadable != "" {
		fmt.Fprintf(w, "This node's metadata log cannot be read: %s.\n", r.Unreadable)
	}
	if !r.Compared {
		fmt.Fprintln(w, "There is no present metadata to compare with, so everything in the file is listed. Whatever was added since goes.")
	}
}

func (r restoreText) printChanges(w io.Writer) error {
	if len(r.Changes) == 0 {
		fmt.Fprintln(w, "\nNo topic, setting, user, ACL or quota changes.")
		return nil
	}
	var rows [][]any
	for _, c := range r.Changes {
		rows = append(rows, []any{c.Kind, c.Name, c.Change, c.Detail})
	}
	fmt.Fprintln(w)
	return output.Table(w, []string{"kind", "name", "change", "detail"}, rows)
}

func printDirectories(w io.Writer, title string, dirs []restoreplan.Directory) error {
	if len(dirs) == 0 {
		return nil
	}
	var rows [][]any
	for _, d := range dirs {
		rows = append(rows, []any{d.Partition, d.TopicID, d.Bytes, cmp.Or(d.Aside, "-")})
	}
	fmt.Fprintf(w, "\n%s:\n", title)
	return output.Table(w, []string{"partition", "topic id", "bytes", "directory"}, rows)
}

func (r restoreText) printNextSteps(w io.Writer) {
	if r.DryRun {
		return
	}
	fmt.Fprintln(w)
	if r.FormerLog != "" {
		fmt.Fprintf(w, "The former log is kept in %s.\n", r.FormerLog)
	}
	if r.FormerMetadata != "" {
		fmt.Fprintf(w, "To undo this restore, restore %s.\n", r.FormerMetadata)
	}
	if voters := len(r.Nodes) - len(r.Observers); voters > restoreplan.UsualVoters {
		fmt.Fprintf(w, "%d nodes vote now; quorate consensus demote makes learners of those beyond %d.\n", voters, restoreplan.UsualVoters)
	}
	who := "Start the nodes once all have finished. Below feature level 4, nodes that join later need"
	if r.Pinned {
		who = "Before it starts, this node needs"
	}
	fmt.Fprintf(w, "%s this in the config file:\n\n  consensus:\n    incarnation: %q\n", who, r.Incarnation)
}
