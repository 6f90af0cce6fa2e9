package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol/adminrpc"
)

func newSkipDamage() *cobra.Command {
	conn := &kafka.Connection{}
	var target adminrpc.PartitionRange
	var offsets string
	cmd := &cobra.Command{
		Use:   "skip-damage TOPIC --partition N --offsets FIRST-LAST",
		Short: "Let readers pass damaged records of which no replica has a good copy",
		Long: `Let readers pass damaged records of which no replica has a good copy. The records are then
lost. quorate cluster health names the offsets.

Every replica must be up, to say that it lacks them. Intact records among the offsets stay.
A copy of the damaged segment is set aside first: see quorate aside list. With ACLs, this needs
the Alter permission on the cluster and the Delete permission on the topic.`,
		Example: `  quorate cluster skip-damage orders --partition 3 --offsets 1000-1099`,
		Args:    cli.Arguments(1, 1),
	}
	conn.Register(cmd)
	cmd.Flags().Int32VarP(&target.Partition, "partition", "p", 0, "the partition's `number`")
	cmd.Flags().StringVar(&offsets, "offsets", "", "the `range` of offsets, including both ends")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		_, err := fmt.Sscanf(offsets+"\n", "%d-%d\n", &target.First, &target.Last)
		if err != nil || target.First < 0 || target.Last < target.First || !cmd.Flags().Changed("partition") {
			return cli.Usagef("skip-damage needs --partition N and --offsets FIRST-LAST, as quorate cluster health prints them")
		}
		target.Topic = args[0]
		return conn.WithClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
			details, err := adminclient.LookupTopics(ctx, kadm.NewClient(client), target.Topic)
			if err != nil {
				return err
			}
			p, ok := details[target.Topic].Partitions[target.Partition]
			if !ok {
				return fmt.Errorf("topic %s has no partition %d", target.Topic, target.Partition)
			}
			if len(p.OfflineReplicas) > 0 {
				return fmt.Errorf("broker %d is down, and may have a good copy; start it, or remove its replica from the partition", p.OfflineReplicas[0])
			}
			if err := skipDamage(cmd.Context(), brokers{client, conn.Timeout}, p.Replicas, target); err != nil {
				return cli.Quietly(cmd.Context(), err)
			}
			return output.Line(cmd.OutOrStdout(), "%s: skipped the records that no replica had", target)
		})
	}
	return cmd
}

func skipDamage(ctx context.Context, via brokers, replicas []int32, target adminrpc.PartitionRange) error {
	damage, err := damageIn(ctx, via, replicas, target)
	if err != nil {
		return err
	}
	if len(damage) == 0 {
		return fmt.Errorf("%s are not known to be damaged; see quorate cluster health", target)
	}
	for _, id := range replicas {
		if _, err := ask(ctx, via, id, adminrpc.SkipDamage, target); err != nil {
			return clienterror.Of(fmt.Sprintf("skip damage on broker %d", id), err)
		}
	}
	for {
		if damage, err = damageIn(ctx, via, replicas, target); err != nil || len(damage) == 0 {
			return err
		}
		if d := damage[0]; !slices.ContainsFunc(damage, func(d adminrpc.Damage) bool { return d.State == adminrpc.Repairing }) {
			return fmt.Errorf("%s are still damaged on broker %d: %s", d.PartitionRange, d.Broker, cmp.Or(d.Obstacle, "--offsets must include all of them"))
		}
		if err := sleep.OrError(ctx, pollPause); err != nil {
			return err
		}
	}
}

// damageIn returns the replicas' damage that overlaps target.
func damageIn(ctx context.Context, via brokers, replicas []int32, target adminrpc.PartitionRange) (damage []adminrpc.Damage, err error) {
	for _, id := range replicas {
		all, err := ask(ctx, via, id, adminrpc.ListDamage, target.Topic)
		if err != nil {
			return nil, clienterror.Of(fmt.Sprintf("ask broker %d, which may have a good copy", id), err)
		}
		damage = append(damage, slices.DeleteFunc(all.Ranges, func(d adminrpc.Damage) bool { return !d.Overlaps(target) })...)
	}
	return damage, nil
}
