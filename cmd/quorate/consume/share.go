package consume

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/core/adminclient"
)

// checkShare refuses the flags that a member of a share group cannot follow.
func (f *consumeFlags) checkShare(cmd *cobra.Command) error {
	switch changed := cmd.Flags().Changed; {
	case !changed("share"):
		return nil
	case f.share == "":
		return cli.Usagef("--share needs the name of a group")
	case changed("partitions"):
		return cli.Usagef("--share and --partitions cannot be used together: the broker assigns the partitions of a share group")
	case changed("isolation"):
		return cli.Usagef("--share and --isolation cannot be used together: the group decides; set share.isolation.level with quorate group alter")
	}
	return cli.MutuallyExclusive(cmd, "share", "group")
}

// runShare consumes as a member of a share group.
func (f *consumeFlags) runShare(cmd *cobra.Command, topics []string, at position, printer *printer) error {
	start := &shareStart{cmd: cmd, group: adminclient.GroupRef{Name: f.share, Share: true}, topics: topics, at: at}
	if err := f.conn.WithClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
		return kafka.UntilAvailable(ctx, func() error { return start.prepare(ctx, client) })
	}); err != nil {
		return cli.Quietly(cmd.Context(), err)
	}
	client, err := f.conn.NewClient(kgo.BrokerMaxReadBytes(kafka.MaxWireBytes))
	if err != nil {
		return err
	}
	defer client.Close() // which ends the sessions
	// SIGPIPE would end the process, and the group would keep this member until its session expires.
	pipe := make(chan os.Signal, 1)
	signal.Notify(pipe, syscall.SIGPIPE)
	defer signal.Stop(pipe)

	member := newShareMember(client, f.share, topics, f.conn.Timeout)
	w := &worker{cmd: cmd, member: member, printer: printer, limit: f.count}
	if f.exit {
		w.ends = start.ends
	}
	err = member.during(cmd.Context(), w.run)
	if errors.Is(err, syscall.EPIPE) {
		return cli.Exit(cli.ExitBrokenPipe, nil)
	}
	return err
}

// shareStart gives a share group a start offset in the partitions that it has never read. Left to itself, the broker
// would begin at the end, where this command otherwise begins at the start.
type shareStart struct {
	cmd    *cobra.Command
	group  adminclient.GroupRef
	topics []string
	at     position

	ends map[adminclient.PartitionID]int64 // of the partitions with records; set by prepare
}

func (s *shareStart) prepare(ctx context.Context, client *kgo.Client) error {
	adm, asked := kadm.NewClient(client), s.cmd.Flags().Changed("offset")
	details, err := adminclient.LookupTopics(ctx, adm, s.topics...)
	if err != nil {
		return err
	}
	if _, err := adminclient.ResolveGroup(ctx, adm, s.group.Name, true); err != nil {
		return err
	}
	plan, err := s.plan(ctx, adm, details)
	if err != nil {
		return err
	}
	if !asked {
		if decides, err := groupDecides(ctx, client, s.group.Name); err != nil || decides {
			return err
		}
	}
	// This comes last: if another member joins and leaves before the reset, its records are delivered again.
	if plan, err = s.unread(ctx, adm, plan); err != nil {
		return err
	}
	if len(plan) == 0 {
		if asked {
			cli.Warnf(s.cmd, "--offset is ignored: group %s continues where it stopped; quorate group reset moves it", s.group.Name)
		}
		return nil
	}
	if _, err = adminclient.CommitReset(ctx, adm, s.group, plan); !errors.Is(err, kerr.NonEmptyGroup) {
		return err
	}
	// A member that started at the same time has usually done the same.
	if plan, err = s.unread(ctx, adm, plan); err == nil && len(plan) > 0 {
		cli.Warnf(s.cmd, "group %s has members, so share.auto.offset.reset decides where it begins in %s", s.group.Name, plan[0].Topic)
	}
	return err
}

// plan returns the offset that the flags ask for in each partition.
func (s *shareStart) plan(ctx context.Context, adm *kadm.Client, details kadm.TopicDetails) (plan []adminclient.ResetOffset, err error) {
	partitions, selectErr := adminclient.SelectPartitions(details, nil)
	ranges, err := adminclient.ListRanges(ctx, adm, s.topics)
	if err := cmp.Or(selectErr, err); err != nil {
		return nil, err
	}
	s.ends = map[adminclient.PartitionID]int64{}
	for _, id := range partitions {
		start, end, err := ranges.Of(id)
		if err != nil {
			return nil, err
		}
		if end > start {
			s.ends[id] = end
		}
		plan = append(plan, adminclient.ResetOffset{Topic: id.Topic, Partition: id.Partition, Offset: s.at.in(start, end)})
	}
	return plan, nil
}

// unread returns the part of a plan for which the group has no start offsets.
func (s *shareStart) unread(ctx context.Context, adm *kadm.Client, plan []adminclient.ResetOffset) ([]adminclient.ResetOffset, error) {
	starts, err := s.group.Offsets(ctx, adm)
	return slices.DeleteFunc(plan, func(o adminclient.ResetOffset) bool {
		_, read := starts[adminclient.PartitionID{Topic: o.Topic, Partition: o.Partition}]
		return read
	}), err
}

// groupDecides reports whether the group has its own share.auto.offset.reset, or may have one that the user cannot see.
func groupDecides(ctx context.Context, client *kgo.Client, group string) (bool, error) {
	settings, err := adminclient.GroupSettings(ctx, client, group)
	if errors.Is(err, kerr.GroupAuthorizationFailed) {
		return true, nil
	}
	return slices.ContainsFunc(settings, func(s adminclient.GroupSetting) bool { return s.Key == "share.auto.offset.reset" && s.Own() }), err
}
