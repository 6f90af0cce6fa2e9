package topic

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/cmd/internal/reassignment"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/humanize"
)

// reassignPoll is the interval between checks for finished reassignments.
const reassignPoll = 200 * time.Millisecond

// reassignCommand holds the flags of `topic reassign`.
type reassignCommand struct {
	conn        *kafka.Connection
	from, to    int32
	list        bool
	cancel      bool
	wait        bool
	acceptFewer bool
	out         output.Flag
}

func newReassign(conn *kafka.Connection) *cobra.Command {
	r := &reassignCommand{conn: conn}
	cmd := &cobra.Command{
		Use:   "reassign [NAME...]",
		Short: "Move the replicas of one broker to another",
		Long: `Move the replicas of one broker to another, for the named topics or for all, including
internal ones.

The new replica is added and catches up while clients keep writing and reading. Once it is
in sync, the old one is removed. With --wait the command returns when all are moved; without
names, it then waits for the checks for damage, which may outlast --timeout.

If both brokers have a replica of a partition, the move would leave it with one fewer. The
command then changes nothing, unless you pass --accept-fewer-replicas.`,
		Example: `  quorate topic reassign --from 1 --to 4 --wait
  quorate topic reassign --list
  quorate topic reassign --cancel orders`,
		Args: cli.Arguments(0, -1),
		RunE: func(cmd *cobra.Command, names []string) error {
			if err := r.check(cmd); err != nil {
				return err
			}
			return conn.WithClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error { return r.run(ctx, cmd, client, names) })
		},
	}
	cmd.Flags().Int32Var(&r.from, "from", 0, "the `broker` to move replicas from")
	cmd.Flags().Int32Var(&r.to, "to", 0, "the `broker` to move them to")
	cmd.Flags().BoolVar(&r.list, "list", false, "only list the reassignments in progress")
	cmd.Flags().BoolVar(&r.cancel, "cancel", false, "cancel the reassignments in progress; the old replicas stay")
	cmd.Flags().BoolVar(&r.wait, "wait", false, "wait until the replicas are moved, for up to --timeout")
	cmd.Flags().BoolVar(&r.acceptFewer, "accept-fewer-replicas", false, "let a partition that is on both brokers lose a replica")
	r.out.Register(cmd)
	return cmd
}

func (r *reassignCommand) check(cmd *cobra.Command) error {
	moves := cmd.Flags().Changed("from") && cmd.Flags().Changed("to")
	switch {
	case r.list && r.cancel, (r.list || r.cancel) && (cmd.Flags().Changed("from") || cmd.Flags().Changed("to")):
		return cli.Usagef("give --from and --to, or --list, or --cancel")
	case !r.list && !r.cancel && !moves:
		return cli.Usagef("reassign needs --from BROKER and --to BROKER, or --list, or --cancel")
	case moves && r.from == r.to:
		return cli.Usagef("--from and --to are the same broker")
	}
	return nil
}

func (r *reassignCommand) run(ctx context.Context, cmd *cobra.Command, client *kgo.Client, names []string) error {
	switch {
	case r.list:
		return r.print(ctx, cmd, client, names)
	case r.cancel:
		return r.stop(ctx, cmd, client, names)
	}
	req, err := r.plan(ctx, client, names)
	if err != nil {
		return err
	}
	partitions := 0
	for _, assigned := range req {
		partitions += len(assigned)
	}
	if partitions == 0 {
		if err := r.awaitChecks(cmd, client, names); err != nil {
			return err
		}
		_, err := fmt.Fprintf(cmd.OutOrStdout(), "broker %d has no replicas to move\n", r.from)
		return err
	}
	if err := start(ctx, client, req); err != nil {
		return err
	}
	if !r.wait {
		_, err := fmt.Fprintf(cmd.OutOrStdout(), "%s of broker %d %s moving to broker %d; see quorate topic reassign --list\n", humanize.Plural(partitions, "partition"), r.from, humanize.IsOrAre(partitions), r.to)
		return err
	}
	if err := r.awaitEnd(ctx, client, names); err != nil {
		return err
	}
	if err := r.confirm(ctx, client, req); err != nil {
		return err
	}
	if err := r.awaitChecks(cmd, client, names); err != nil {
		return err
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s of broker %d moved to broker %d\n", humanize.Plural(partitions, "partition"), r.from, r.to)
	return err
}

// awaitChecks waits only if the broker is being emptied, because its disk may be erased next.
func (r *reassignCommand) awaitChecks(cmd *cobra.Command, client *kgo.Client, names []string) error {
	if !r.wait || len(names) > 0 {
		return nil
	}
	return reassignment.AwaitChecks(cmd, client, r.conn.Timeout, r.from)
}

// start moves the internal topics first, so that no user's topic has changed if the controller keeps their replicas.
func start(ctx context.Context, client *kgo.Client, req kadm.AlterPartitionAssignmentsReq) error {
	internal, others := maps.Clone(req), maps.Clone(req)
	maps.DeleteFunc(internal, func(topic string, _ map[int32][]int32) bool { return !settings.IsInternalTopic(topic) })
	maps.DeleteFunc(others, func(topic string, _ map[int32][]int32) bool { return settings.IsInternalTopic(topic) })
	if err := alterAssignments(ctx, client, internal); err != nil {
		return err
	}
	return alterAssignments(ctx, client, others)
}

func alterAssignments(ctx context.Context, client *kgo.Client, req kadm.AlterPartitionAssignmentsReq) error {
	resp, err := kadm.NewClient(client).AlterPartitionAssignments(ctx, req)
	if err != nil {
		return clienterror.Explain(err, "")
	}
	for _, p := range resp.Sorted() {
		if p.Err != nil {
			return fmt.Errorf("reassign %s-%d: %w", p.Topic, p.Partition, clienterror.Explain(p.Err, p.ErrMessage))
		}
	}
	return nil
}

// listReassignments asks for the reassignments of the named topics, or of all topics. kadm cannot ask for all: it
// answers an empty set of topics itself.
func listReassignments(ctx context.Context, client *kgo.Client, names []string) ([]reassignRow, error) {
	if len(names) > 0 {
		if _, err := adminclient.LookupTopics(ctx, kadm.NewClient(client), names...); err != nil {
			return nil, err
		}
	}
	resp, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(ctx, client)
	if err != nil {
		return nil, clienterror.Explain(err, "")
	}
	list := []reassignRow{}
	for _, t := range resp.Topics {
		if len(names) > 0 && !slices.Contains(names, t.Topic) {
			continue
		}
		for _, p := range t.Partitions {
			list = append(list, reassignRow{t.Topic, p.Partition, p.Replicas, p.AddingReplicas, p.RemovingReplicas})
		}
	}
	slices.SortFunc(list, func(a, b reassignRow) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return list, clienterror.ExplainCode(resp.ErrorCode, resp.ErrorMessage)
}

func (r *reassignCommand) awaitEnd(ctx context.Context, client *kgo.Client, names []string) error {
	tick := time.NewTicker(reassignPoll)
	defer tick.Stop()
	for moving := 0; ; {
		left, err := listReassignments(ctx, client, names)
		switch {
		case err == nil && len(left) == 0, err != nil && (moving == 0 || ctx.Err() == nil):
			return err
		case err == nil:
			moving = len(left)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return fmt.Errorf("%s %s still moving; see quorate topic reassign --list", humanize.Plural(moving, "partition"), humanize.IsOrAre(moving))
		}
	}
}

func (r *reassignCommand) stop(ctx context.Context, cmd *cobra.Command, client *kgo.Client, names []string) error {
	left, err := listReassignments(ctx, client, names)
	if err != nil {
		return err
	}
	var req kadm.AlterPartitionAssignmentsReq
	for _, p := range left {
		req.CancelAssign(p.Topic, p.Partition)
	}
	if len(left) > 0 {
		if err := alterAssignments(ctx, client, req); err != nil {
			return err
		}
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "cancelled the reassignment of %s\n", humanize.Plural(len(left), "partition"))
	return err
}

// reassignRow is a partition that is being reassigned.
type reassignRow struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Replicas  []int32 `json:"replicas"`
	Adding    []int32 `json:"adding"`
	Removing  []int32 `json:"removing"`
}

func (r *reassignCommand) print(ctx context.Context, cmd *cobra.Command, client *kgo.Client, names []string) error {
	left, err := listReassignments(ctx, client, names)
	if err != nil {
		return err
	}
	var rows [][]any
	for _, row := range left {
		rows = append(rows, []any{row.Topic, row.Partition, humanize.IDs(row.Replicas), humanize.IDs(row.Adding), humanize.IDs(row.Removing)})
	}
	return r.out.Print(cmd.OutOrStdout(), left, []string{"topic", "partition", "replicas", "adding", "removing"}, rows)
}
