package topic

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/clienterror"
)

// trimFlags holds the flags of `topic trim`.
type trimFlags struct {
	partitions []int32
	before     string
	out        output.Flag
}

// trimRow is a partition as `topic trim` shows it.
type trimRow struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Start     int64  `json:"start"`
}

func newTrim(conn *kafka.Connection) *cobra.Command {
	t := &trimFlags{}
	cmd := &cobra.Command{
		Use:   "trim NAME",
		Short: "Delete a partition's records before an offset",
		Long: `Delete the records of partitions before an offset, on every replica. They cannot be
restored. --before-offset end deletes all committed records, of every partition if you
name none.

Records of topics that are only compacted cannot be deleted this way.`,
		Example: `  quorate topic trim orders --partition 0 --before-offset 1200
  quorate topic trim orders --before-offset end`,
		Args: cli.Arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			before, err := t.offset()
			if err != nil {
				return err
			}
			return conn.Admin(cmd.Context(), func(ctx context.Context, adm *kadm.Client) error { return t.run(ctx, cmd, adm, args[0], before) })
		},
	}
	cmd.Flags().Int32SliceVarP(&t.partitions, "partition", "p", nil, "the `partition`; may be repeated")
	cmd.Flags().StringVar(&t.before, "before-offset", "", "the first `offset` to keep, or end")
	t.out.Register(cmd)
	return cli.Keywords(cmd, "before-offset")
}

// offset returns the offset to request, or -1 for the end.
func (t *trimFlags) offset() (int64, error) {
	if t.before == "end" {
		return -1, nil
	}
	before, err := strconv.ParseInt(t.before, 10, 64)
	switch {
	case t.before == "":
		return 0, cli.Usagef("trim needs --before-offset OFFSET, or --before-offset end")
	case err != nil || before < 0:
		return 0, cli.Usagef("--before-offset %q is neither an offset nor end", t.before)
	case len(t.partitions) == 0:
		return 0, cli.Usagef("trim needs --partition, because each partition has its own offsets")
	}
	return before, nil
}

func (t *trimFlags) run(ctx context.Context, cmd *cobra.Command, adm *kadm.Client, name string, before int64) error {
	topics, err := adminclient.LookupTopics(ctx, adm, name)
	if err != nil {
		return err
	}
	partitions, err := adminclient.SelectPartitions(topics, t.partitions)
	if err != nil {
		return err
	}
	offsets := kadm.Offsets{}
	for _, p := range partitions {
		offsets.AddOffset(name, p.Partition, before, -1)
	}
	var deleted kadm.DeleteRecordsResponses
	if err := kafka.UntilAvailable(ctx, func() (err error) {
		deleted, err = adm.DeleteRecords(ctx, offsets)
		return err
	}); err != nil {
		return clienterror.Explain(err, "")
	}
	var errs []error
	list, rows := []trimRow{}, [][]any{}
	for _, d := range deleted.Sorted() {
		if d.Err != nil {
			errs = append(errs, fmt.Errorf("trim %s, partition %d: %w", name, d.Partition, clienterror.Explain(d.Err, trimErrorMessage(d.Err))))
			continue
		}
		list = append(list, trimRow{d.Topic, d.Partition, d.LowWatermark})
		rows = append(rows, []any{d.Partition, d.LowWatermark})
	}
	if len(rows) > 0 {
		errs = append(errs, t.out.Print(cmd.OutOrStdout(), list, []string{"partition", "start"}, rows))
	}
	return errors.Join(errs...)
}

// trimErrorMessage explains why records cannot be deleted, since the response has no message field.
func trimErrorMessage(err error) string {
	switch {
	case errors.Is(err, kerr.PolicyViolation):
		return "the topic is only compacted; add delete to its cleanup.policy first"
	case errors.Is(err, kerr.OffsetOutOfRange):
		return "the offset is after the last committed record; `quorate topic describe` shows where partitions end"
	case errors.Is(err, kerr.InvalidTopicException):
		return "it is an internal topic"
	case errors.Is(err, kerr.RequestTimedOut):
		return "some replicas have not deleted their records yet; they will catch up"
	}
	return ""
}
