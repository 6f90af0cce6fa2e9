package topic

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/humanize"
)

func newElect(conn *kafka.Connection) *cobra.Command {
	var unclean bool
	cmd := &cobra.Command{
		Use:   "elect [NAME...]",
		Short: "Elect leaders now: each partition's preferred leader, or any remaining replica",
		Long: `Return the leadership of partitions to their preferred leader, the first of their replicas.
This applies to the named topics, or to all. The cluster does the same automatically every
leader.imbalance.check.interval.seconds.

--unclean is for partitions that wait for a replica that will not return. The most complete
live replica becomes leader, and the records that it lacks are lost. Replicas of a consensus topic
first read their backend's log. If a node logs "cannot read the log of a loglet", fix the cause and
restart it first: otherwise that log is set aside, and its last records are missing.`,
		Example: `  quorate topic elect
  quorate topic elect orders --unclean`,
		Args: cli.Arguments(0, -1),
		RunE: func(cmd *cobra.Command, names []string) error {
			if unclean && len(names) == 0 {
				return cli.Usagef("--unclean can lose records: name the topics")
			}
			return conn.Admin(cmd.Context(), func(ctx context.Context, adm *kadm.Client) error {
				elected, failed, err := elect(ctx, adm, names, unclean)
				if err != nil {
					return err
				}
				if _, err := fmt.Fprintf(cmd.OutOrStdout(), "elected the leaders of %s\n", humanize.Plural(elected, "partition")); err != nil {
					return err
				}
				return errors.Join(failed...)
			})
		},
	}
	cmd.Flags().BoolVar(&unclean, "unclean", false, "elect a live replica instead of waiting for a complete one; the records that it lacks are lost")
	return cmd
}

// elect runs elections in the named topics, or in all topics. It returns the number of partitions
// with a new leader, and an error for each partition whose required election failed.
func elect(ctx context.Context, adm *kadm.Client, names []string, unclean bool) (elected int, failed []error, err error) {
	topics, err := adminclient.LookupTopics(ctx, adm, names...)
	if err != nil {
		return 0, nil, err
	}
	how := kadm.ElectPreferredReplica
	if unclean {
		how = kadm.ElectLiveReplica
	}
	// Name every partition, because a request-wide error appears only in the results of named
	// partitions.
	results, err := adm.ElectLeaders(ctx, how, topics.TopicsSet())
	if err != nil {
		return 0, nil, clienterror.Explain(err, "")
	}
	for _, topic := range slices.Sorted(maps.Keys(results)) {
		for _, n := range slices.Sorted(maps.Keys(results[topic])) {
			switch r := results[topic][n]; {
			case r.Err == nil:
				elected++
			case !errors.Is(r.Err, kerr.ElectionNotNeeded):
				failed = append(failed, fmt.Errorf("elect a leader of %s-%d: %w", topic, n, clienterror.Explain(r.Err, r.ErrMessage)))
			}
		}
	}
	return elected, failed, nil
}
