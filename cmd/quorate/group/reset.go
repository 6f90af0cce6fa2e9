package group

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/records"
	"github.com/quorate/quorate/core/adminclient/resetsummary"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/parse"
)

// resetFlags holds the flags of `group reset`.
type resetFlags struct {
	topics     []string
	partitions []int32
	to         string
	dryRun     bool
	share      bool
	out        output.Flag
}

func newReset(conn *kafka.Connection) *cobra.Command {
	r := &resetFlags{}
	cmd := &cobra.Command{
		Use:   "reset GROUP",
		Short: "Set where a group continues to read a topic",
		Long: `Set where a group continues to read a topic. The group must have no members. If it does not
exist, it is created; --share makes it a share group. --to applies to each partition:

  earliest, latest       the first record, or the end
  1200                   that offset
  +100, -100             relative to the committed offset, or to the first record if there is none
  2026-01-31T09:00:00Z   the first record at or after that time, or the end; local without a zone
  -2h, -7d               the same, for a time before now
  @1769850000            the same, for a Unix time in seconds or milliseconds

An offset outside a partition becomes its start or its end, but is refused if it looks like a
time. A time in the future is refused too. A share group gets a new start offset, and receives
every record from there on, even those that it had finished.`,
		Example: `  quorate group reset billing --topic orders --to earliest --dry-run
  quorate group reset billing --topic orders --to 2026-01-31T09:00:00Z
  quorate group reset billing --topic orders --partition 0 --to +1`,
		Args: cli.Arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[0] == "" || len(r.topics) == 0 || r.to == "" {
				return cli.Usagef("group reset needs a group, --topic and --to; see %s --help", cmd.CommandPath())
			}
			target, err := adminclient.ParseResetTarget(r.to, time.Now())
			if err != nil {
				return cli.Usagef("--to %w", err)
			}
			if at, ok := target.Time(); ok && at.After(time.Now()) {
				return cli.Usagef("--to %s is in the future (%s), so the group would skip every record; if that is meant, pass --to latest", r.to, at.UTC().Format(time.RFC3339))
			}
			for i, name := range r.topics {
				r.topics[i] = strings.TrimSpace(name)
			}
			return conn.WithClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error { return r.run(ctx, cmd, client, args[0], target) })
		},
	}
	cmd.Flags().StringSliceVar(&r.topics, "topic", nil, "`name` of the topic; may be repeated")
	cmd.Flags().Int32SliceVarP(&r.partitions, "partition", "p", nil, "only this `partition`; may be repeated")
	cmd.Flags().StringVar(&r.to, "to", "", "`where` to continue: earliest, latest, an offset, +N, -N or a time")
	cmd.Flags().BoolVar(&r.dryRun, "dry-run", false, "only show the new offsets")
	cmd.Flags().BoolVar(&r.share, "share", false, "create a share group if the group does not exist")
	r.out.Register(cmd)
	return cmd
}

func (r *resetFlags) run(ctx context.Context, cmd *cobra.Command, client *kgo.Client, name string, target adminclient.ResetTarget) error {
	adm := kadm.NewClient(client)
	var group adminclient.GroupRef
	var list []adminclient.ResetOffset
	var mirroring resetsummary.Mirroring
	err := kafka.UntilAvailable(ctx, func() (err error) {
		if group, err = adminclient.ResolveGroup(ctx, adm, name, r.share); err != nil {
			return err
		}
		if list, err = adminclient.PlanReset(ctx, client, group, r.topics, r.partitions, target); err != nil {
			return err
		}
		mirroring, err = resetsummary.AskMirrors(ctx, client, name, list)
		return err
	})
	if parse.IsAmbiguous(err) {
		return cli.Usagef("--to %w", err)
	}
	if err != nil {
		return err
	}
	for _, warning := range mirroring.Warnings {
		cli.Warnf(cmd, "%s", warning)
	}
	if !r.dryRun {
		if list, err = adminclient.CommitReset(ctx, adm, group, list); len(list) == 0 {
			return err
		}
	}
	var rows [][]any
	clamped := 0
	for _, row := range list {
		rows = append(rows, []any{row.Topic, row.Partition, output.Number(row.Previous), row.Offset, row.Lag})
		if row.Clamped {
			clamped++
		}
	}
	if clamped > 0 {
		cli.Warnf(cmd, "--to %s is outside %s; the nearest offset is used there", r.to, humanize.Plural(clamped, "partition"))
	}
	var counted []countedOffset
	if r.out.Format != "table" { // counting reads the records, and the table has no column for them
		counted = countOffsets(ctx, client, target, list)
	}
	err = errors.Join(err, r.out.Print(cmd.OutOrStdout(), counted, []string{"topic", "partition", "previous", "offset", "lag"}, rows))
	if r.dryRun && r.out.Format == "table" {
		explainDryRun(cmd.ErrOrStderr(), target, resetsummary.Count(ctx, client, records.NewDecoder(), list))
	}
	return err
}

// countedOffset is a row in JSON or YAML.
type countedOffset struct {
	adminclient.ResetOffset
	SkippedRecords  int64 `json:"skipped_records"`
	RepeatedRecords int64 `json:"repeated_records"`
	// RecordsEstimated is set if either count is only an upper bound.
	RecordsEstimated bool `json:"records_estimated,omitempty"`
	// Time is what --to has named, if that is a time.
	Time time.Time `json:"time,omitzero"`
}

func countOffsets(ctx context.Context, client *kgo.Client, target adminclient.ResetTarget, list []adminclient.ResetOffset) []countedOffset {
	var used time.Time
	if at, ok := target.Time(); ok {
		used = at.UTC()
	}
	counted := make([]countedOffset, len(list))
	for i, e := range resetsummary.CountEach(ctx, client, records.NewDecoder(), list) {
		counted[i] = countedOffset{list[i], e.Skipped.Records, e.Repeated.Records, e.Skipped.AtMost || e.Repeated.AtMost, used}
	}
	return counted
}

func explainDryRun(w io.Writer, target adminclient.ResetTarget, effect resetsummary.Effect) {
	if at, ok := target.Time(); ok {
		fmt.Fprintln(w, "these are the first offsets at or after", at.Format(time.RFC3339Nano))
	}
	fmt.Fprintln(w, "the group would", effect.Words(humanize.Plural))
	fmt.Fprintln(w, "dry run: nothing was changed")
}
