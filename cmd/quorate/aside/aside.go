// Package aside implements `quorate aside`.
package aside

import (
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
)

// NewCommand returns `quorate aside`.
func NewCommand() *cobra.Command {
	where := &location{}
	cmd := cli.Parent(&cobra.Command{
		Use:   "aside",
		Short: "List, read and remove the records that nodes have set aside",
		Long: `List, read and remove the records that nodes have set aside.

A node deletes records only on a recorded decision: a deleted topic, a finished move,
retention. When anything else takes records out of use, it sets them aside until you
remove them. They may be the only copy of acknowledged records.

The commands ask the running brokers, or work on a stopped node with --data-dir.`,
	}, newList(where), newRead(where), newRemove(where))
	where.register(cmd)
	return cmd
}
