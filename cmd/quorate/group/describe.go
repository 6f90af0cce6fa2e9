package group

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/humanize"
)

// describedGroup is what `group describe` shows.
type describedGroup struct {
	adminclient.Group
	Configs map[string]string `json:"configs,omitempty"` // those that are set on the group
	// DeadLetterTopic is empty unless a share group has one, and the client may describe its settings.
	DeadLetterTopic string `json:"dead_letter_topic,omitempty"`
}

func newDescribe(conn *kafka.Connection) *cobra.Command {
	var out output.Flag
	cmd := &cobra.Command{
		Use:   "describe NAME",
		Short: "Show a group's members, offsets, lag and own settings",
		Long: `Show a group's members, offsets, lag and own settings. An offset or a lag that is absent or
unknown is - in the table, and -1 in JSON and YAML. Deleted records are no lag, and neither are
open transactions, or aborted ones that the group will skip next. Without a committed offset, a
consumer group is behind by the whole partition.

A share group has a start offset in place of a committed one: its first record that is not
finished. In JSON and YAML, that field is still called committed. Its lag leaves out the
records after the start offset that are finished.`,
		Args: cli.Arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return conn.WithClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
				d := describedGroup{Configs: map[string]string{}}
				if err := kafka.UntilAvailable(ctx, func() (err error) {
					d.Group, err = adminclient.DescribeGroup(ctx, client, args[0])
					return err
				}); err != nil {
					return err
				}
				// Settings take a permission of their own, and Kafka before 4.0 refuses the question.
				settings, err := adminclient.GroupSettings(ctx, client, args[0])
				if err != nil && !errors.Is(err, kerr.GroupAuthorizationFailed) && !errors.Is(err, kerr.InvalidRequest) {
					cli.Warnf(cmd, "%v", err)
				}
				for _, s := range settings {
					if s.Own() {
						d.Configs[s.Key] = s.Value
					}
				}
				if d.IsShare() {
					d.DeadLetterTopic = adminclient.DeadLetterTopic(settings)
				}
				return out.Show(cmd.OutOrStdout(), d, d.print)
			})
		},
	}
	out.Register(cmd)
	return cmd
}

func (d describedGroup) print(w io.Writer) error {
	noun, header := "group", []string{"topic", "partition", "committed", "end", "lag", "member", "host"}
	if d.IsShare() {
		noun, header = "share group", []string{"topic", "partition", "start", "end", "lag"}
	}
	fmt.Fprintf(w, "%s %s: %s, %s, coordinator %d\n", noun, cli.Printable(d.Group.Group), d.State, humanize.Plural(d.Members, "member"), d.Coordinator)
	for _, key := range slices.Sorted(maps.Keys(d.Configs)) {
		fmt.Fprintf(w, "  %s\n", cli.Printable(key+"="+d.Configs[key]))
	}
	if d.DeadLetterTopic != "" {
		fmt.Fprintf(w, "dead letters go to topic %[1]s; to read them: quorate consume %[1]s\n", cli.Printable(d.DeadLetterTopic))
	}
	var rows [][]any
	for _, o := range d.Offsets {
		rows = append(rows, []any{o.Topic, o.Partition, output.Number(o.Committed), output.Number(o.End), output.Number(o.Lag), o.Member, o.Host}[:len(header)])
	}
	if err := output.Table(w, header, rows); err != nil || len(d.ShareMembers) == 0 {
		return err
	}
	fmt.Fprintln(w)
	return output.Table(w, []string{"member", "client", "host", "partitions"}, memberRows(d.ShareMembers))
}

func memberRows(members []adminclient.ShareMember) (rows [][]any) {
	for _, m := range members {
		var topics []string
		for _, topic := range slices.Sorted(maps.Keys(m.Partitions)) {
			topics = append(topics, topic+":"+humanize.IDs(m.Partitions[topic]))
		}
		rows = append(rows, []any{m.Member, m.Client, m.Host, strings.Join(topics, " ")})
	}
	return rows
}
