package consensus

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/adminhttp"
	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/ops/httpserver"
)

func changeByID(cmd *cobra.Command, nodes *adminhttp.Nodes, arg, op, done string) error {
	id, err := replicaID(arg)
	if err != nil {
		return err
	}
	return changeMember(cmd, nodes, done, httpserver.MemberChange{Op: op, Replica: id})
}

func replicaID(arg string) (uint64, error) {
	id, err := strconv.ParseUint(arg, 10, 31) // the range of broker ids
	if err != nil || id == 0 {
		return 0, cli.Usagef("%q is not a replica id; ids are numbers from 1", arg)
	}
	return id, nil
}

// changeMember makes one change to the membership that the leader currently reports.
func changeMember(cmd *cobra.Command, nodes *adminhttp.Nodes, done string, change httpserver.MemberChange) error {
	leader, err := nodes.Leader(cmd.Context())
	if err != nil {
		return err
	}
	req := httpserver.MembersRequest{ConfigIndex: leader.Status.Config.Index, Changes: []httpserver.MemberChange{change}}
	var now httpserver.Configuration
	if err := nodes.Post(cmd.Context(), leader.Address, "/consensus/members", req, &now); err != nil {
		return err
	}
	wasMember := slices.ContainsFunc(leader.Status.Config.Members, func(m httpserver.Member) bool { return m.Replica == change.Replica })
	if change.Op == "remove" && !wasMember {
		done = "is not a member, so only its broker is left to remove, with quorate broker unregister"
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "replica %d %s; the metadata log has %s\n", change.Replica, done, count(now))
	return err
}

// count formats the membership, as in "3 voters and 1 learner".
func count(c httpserver.Configuration) string {
	voters, others := 0, 0
	for _, m := range c.Members {
		if m.Role == "voter" {
			voters++
		} else {
			others++
		}
	}
	if others == 0 {
		return humanize.Plural(voters, "voter")
	}
	return humanize.Plural(voters, "voter") + " and " + humanize.Plural(others, "learner")
}
