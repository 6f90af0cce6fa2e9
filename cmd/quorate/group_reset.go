package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/cmd/quorate/cli"
)

// groupReset holds the flags of `group reset`.
type groupReset struct {
	topics     []string
	partitions []int32
	to         string
	dryRun     bool
	out        output
}

// resetRow is a partition as `group reset` shows it.
type resetRow struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Previous  int64  `json:"previous"` // -1 if the group had no offset
	Offset    int64  `json:"offset"`
	Lag       int64  `json:"lag"`
	clamped   bool
}

func newGroupReset(conn *connection) *cobra.Command {
	r := &groupReset{}
	cmd := &cobra.Command{
		Use:   "reset GROUP",
		Short: "Set where a group continues to read a topic",
		Long: `Set where a group continues to read a topic. The group must have no members. If it does not
exist, it is created. --to applies to each partition:

  earliest, latest       the first record, or the end
  1200                   that offset
  +100, -100             relative to the committed offset, or to the first record if there is none
  2026-01-31T09:00:00Z   the first record at or after that time, or the end; local without a zone
  -2h                    the same, for a time before now

An offset outside a partition becomes its start or its end.`,
		Example: `  quorate group reset billing --topic orders --to earliest --dry-run
  quorate group reset billing --topic orders --to 2026-01-31T09:00:00Z
  quorate group reset billing --topic orders --partition 0 --to +1`,
		Args: cli.Arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[0] == "" || len(r.topics) == 0 || r.to == "" {
				return cli.Usagef("group reset needs a group, --topic and --to; see %s --help", cmd.CommandPath())
			}
			target, err := parseResetTarget(r.to, time.Now())
			if err != nil {
				return err
			}
			for i, name := range r.topics {
				r.topics[i] = strings.TrimSpace(name)
			}
			return conn.admin(cmd, func(ctx context.Context, adm *kadm.Client) error { return r.run(ctx, cmd, adm, args[0], target) })
		},
	}
	cmd.Flags().StringSliceVar(&r.topics, "topic", nil, "`name` of the topic; may be repeated")
	cmd.Flags().Int32SliceVarP(&r.partitions, "partition", "p", nil, "only this `partition`; may be repeated")
	cmd.Flags().StringVar(&r.to, "to", "", "`where` to continue: earliest, latest, an offset, +N, -N or a time")
	cmd.Flags().BoolVar(&r.dryRun, "dry-run", false, "only show the new offsets")
	r.out.register(cmd)
	return cmd
}

func (r *groupReset) run(ctx context.Context, cmd *cobra.Command, adm *kadm.Client, group string, target resetTarget) error {
	var list []resetRow
	err := untilAvailable(ctx, func() (err error) {
		if err = checkInactive(ctx, adm, group); err == nil {
			list, err = r.plan(ctx, adm, group, target)
		}
		return err
	})
	if err != nil {
		return err
	}
	if !r.dryRun {
		if list, err = commitReset(ctx, adm, group, list); len(list) == 0 {
			return err
		}
	}
	var rows [][]any
	clamped := 0
	for _, row := range list {
		rows = append(rows, []any{row.Topic, row.Partition, row.Previous, row.Offset, row.Lag})
		if row.clamped {
			clamped++
		}
	}
	if clamped > 0 {
		cli.Warnf(cmd, "--to %s is outside %s; the nearest offset is used there", r.to, plural(clamped, "partition"))
	}
	err = errors.Join(err, r.out.print(cmd.OutOrStdout(), list, []string{"topic", "partition", "previous", "offset", "lag"}, rows))
	if r.dryRun && r.out.format == "table" {
		fmt.Fprintln(cmd.ErrOrStderr(), "dry run: nothing was changed")
	}
	return err
}

func checkInactive(ctx context.Context, adm *kadm.Client, group string) error {
	what := "reset group " + group
	assignments, err := describeAssignments(ctx, adm, []string{group})
	if err != nil {
		return failure(what, err)
	}
	if n := assignments[group].members; n > 0 {
		return fmt.Errorf("%s: it is active, with %s; stop its consumers first", cli.Printable(what), plural(n, "member"))
	}
	return nil
}

// plan returns the new offsets. It fails if one of them cannot be determined.
func (r *groupReset) plan(ctx context.Context, adm *kadm.Client, group string, target resetTarget) (list []resetRow, err error) {
	topics, err := partitionsOf(ctx, adm, r.topics...)
	if err != nil {
		return nil, err
	}
	partitions, err := selectPartitions(topics, r.partitions)
	if err != nil {
		return nil, err
	}
	committed, err := committedOffsets(ctx, adm, group)
	if err != nil {
		return nil, err
	}
	var atTime kadm.ListedOffsets
	if target.kind == toTime {
		if atTime, err = adm.ListOffsetsAfterMilli(ctx, target.n, r.topics...); !partlyAnswered(err) {
			return nil, explain(err, "")
		}
	}
	ranges, err := listRanges(ctx, adm, r.topics)
	if err != nil {
		return nil, err
	}
	for _, p := range partitions {
		s := resetState{committed: -1}
		if at, ok := committed[p]; ok {
			s.committed = at
		}
		if s.start, s.end, err = ranges.of(p); err == nil && target.kind == toTime {
			s.atTime, err = listedOffset(atTime, p)
		}
		if err != nil {
			return nil, err
		}
		offset, clamped := target.in(s)
		list = append(list, resetRow{p.topic, p.partition, s.committed, offset, s.end - offset, clamped})
	}
	return list, nil
}

// commitReset returns the rows that were committed, and an error if that is not all of them.
func commitReset(ctx context.Context, adm *kadm.Client, group string, list []resetRow) (done []resetRow, err error) {
	offsets := kadm.Offsets{}
	for _, row := range list {
		offsets.AddOffset(row.Topic, row.Partition, row.Offset, -1)
	}
	results, err := adm.CommitOffsets(ctx, group, offsets)
	if err != nil {
		return nil, failure("reset group "+group, err)
	}
	for _, row := range list {
		switch result, _ := results.Lookup(row.Topic, row.Partition); {
		case result.Err == nil:
			done = append(done, row)
		case hasMembers(result.Err):
			err = failure("reset group "+group, explain(result.Err, "it is active; stop its consumers first"))
		default:
			err = cmp.Or(err, failure(fmt.Sprintf("reset group %s in %s-%d", group, row.Topic, row.Partition), result.Err))
		}
	}
	return done, err
}

// hasMembers reports whether a commit from outside a group was refused because the group has members.
func hasMembers(err error) bool {
	return errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.RebalanceInProgress)
}
