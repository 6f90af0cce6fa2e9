package aside

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/protocol/adminrpc"
)

func newRemove(where *location) *cobra.Command {
	var all bool
	cmd := &cobra.Command{
		Use:   "remove [NAME...]",
		Short: "Permanently delete set-aside data",
		Long: `Permanently delete set-aside data. With ACLs, this needs the Alter permission on the cluster
and the Delete permission on the topic.`,
		Args: cli.Arguments(0, -1),
		RunE: func(cmd *cobra.Command, names []string) error {
			if all == (len(names) > 0) {
				return cli.Usagef("remove needs either names from quorate aside list, or --all")
			}
			return where.with(cmd, func(inv *inventory) error {
				chosen, err := inv.choose(names)
				if err != nil {
					return err
				}
				return remove(cmd, chosen)
			})
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "delete everything that quorate aside list shows")
	return cmd
}

// choose returns the named entries, or all if there are no names.
func (inv *inventory) choose(names []string) (chosen []entry, err error) {
	if len(names) == 0 {
		for _, e := range inv.entries {
			if e.Reason == adminrpc.AwaitsCheck {
				return nil, fmt.Errorf("%s on node %d may be the only intact copy, and goes by itself once a remaining replica is checked; wait for that, or name the entries", e.Name, e.Node)
			}
		}
		return inv.entries, inv.failed
	}
	for _, name := range cli.Unique(names) {
		e, err := inv.find(name)
		if err != nil {
			return nil, err
		}
		chosen = append(chosen, e)
	}
	return chosen, nil
}

func remove(cmd *cobra.Command, entries []entry) error {
	for _, e := range entries {
		if err := e.on.remove(cmd.Context(), e.Name); err != nil {
			return clienterror.Of(fmt.Sprintf("remove %s from node %d", e.Name, e.Node), err)
		}
		if err := output.Line(cmd.OutOrStdout(), "removed %s from node %d (%s)", e.Name, e.Node, humanize.Bytes(e.Bytes)); err != nil {
			return err
		}
	}
	return nil
}
