package topic

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/humanize"
)

func newCreate(conn *kafka.Connection) *cobra.Command {
	var partitions int32
	var replicas int16
	var settings []string
	var ifNotExists bool
	cmd := &cobra.Command{
		Use:     "create NAME...",
		Short:   "Create topics",
		Example: "  quorate topic create orders --partitions 6 --replicas 3 --config retention.ms=86400000",
		Args:    cli.Arguments(1, -1),
		RunE: func(cmd *cobra.Command, names []string) error {
			configs, err := kafka.ParseSettings("--config ", settings)
			if err != nil {
				return err
			}
			return conn.WithClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
				created, err := kadm.NewClient(client).CreateTopics(ctx, partitions, replicas, configs, cli.Unique(names)...)
				if err != nil {
					return clienterror.Explain(err, "")
				}
				done := topicIDs{}
				for _, t := range created {
					if t.Err == nil {
						done[t.Topic] = t.ID
					}
				}
				if err := shownEverywhere(ctx, client, cmd.ErrOrStderr(), done, true); err != nil {
					return err
				}
				return cli.EachName(names, func(name string) error {
					t := created[name]
					if ifNotExists && errors.Is(t.Err, kerr.TopicAlreadyExists) {
						_, err := fmt.Fprintf(cmd.OutOrStdout(), "%s already exists, and is unchanged\n", name)
						return err
					}
					if t.Err != nil {
						return clienterror.Of("create topic "+name, clienterror.Explain(t.Err, t.ErrMessage))
					}
					_, err := fmt.Fprintf(cmd.OutOrStdout(), "created %s: %s, %s\n", name, humanize.Plural(t.NumPartitions, "partition"), humanize.Plural(t.ReplicationFactor, "replica"))
					return err
				})
			})
		},
	}
	cmd.Flags().Int32VarP(&partitions, "partitions", "p", -1, "`number` of partitions (-1: the broker's num.partitions)")
	cmd.Flags().Int16VarP(&replicas, "replicas", "r", -1, "`number` of replicas of each partition (-1: the broker's default.replication.factor)")
	cmd.Flags().StringArrayVarP(&settings, "config", "c", nil, "a setting of the topic, `key=value`; may be repeated")
	cmd.Flags().BoolVar(&ifNotExists, "if-not-exists", false, "succeed if a topic already exists; it keeps its partitions, replicas and settings")
	return cmd
}
