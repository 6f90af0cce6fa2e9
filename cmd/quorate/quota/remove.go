package quota

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/core/cluster/quota"
)

func newRemove(conn *kafka.Connection) *cobra.Command {
	return changeCommand(conn, "removed the quotas of %s\n", quotaRemovals, &cobra.Command{
		Use:   "remove [QUOTA...]",
		Short: "Remove the named quotas of a user or client id, or all of them",
		Example: `  quorate quota remove --user alice producer_byte_rate
  quorate quota remove --default-client-id`,
		Args: cli.Arguments(0, -1),
	})
}

func quotaRemovals(names []string) (ops []quotaOp, err error) {
	if len(names) == 0 {
		for kind := range len(quota.Rates{}) {
			names = append(names, quota.Kind(kind).String())
		}
	}
	for name := range strings.SplitSeq(strings.Join(names, ","), ",") {
		kind, err := quotaKind(name)
		if err != nil {
			return nil, err
		}
		ops = append(ops, quotaOp{Key: kind.String(), Remove: true})
	}
	return ops, nil
}
