package group

import (
	"context"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/cluster/settings"
)

func newSettings(conn *kafka.Connection) *cobra.Command {
	var out output.Flag
	cmd := &cobra.Command{
		Use:   "settings NAME",
		Short: "Show all settings of a group, and where their values come from",
		Args:  cli.Arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return conn.WithClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
				all, err := adminclient.GroupSettings(ctx, client, args[0])
				if err != nil {
					return err
				}
				var rows [][]any
				for _, s := range all {
					rows = append(rows, []any{s.Key, s.Value, s.Source})
				}
				return out.Print(cmd.OutOrStdout(), all, []string{"key", "value", "source"}, rows)
			})
		},
	}
	out.Register(cmd)
	return cmd
}

func newAlter(conn *kafka.Connection) *cobra.Command {
	var set, unset []string
	var out output.Flag
	cmd := &cobra.Command{
		Use:   "alter NAME",
		Short: "Change a group's settings",
		Long: `Change a group's settings. Other settings are kept. The group need not exist yet, and its
settings remain when it is deleted. quorate group settings lists them all.`,
		Example: `  quorate group alter workers --config share.auto.offset.reset=earliest
  quorate group alter workers --config share.delivery.count.limit=3 --unset share.auto.offset.reset`,
		Args: cli.Arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			values, err := kafka.ParseChanges(set, unset)
			if err != nil {
				return err
			} else if args[0] == "" || len(values) == 0 {
				return cli.Usagef("group alter needs a group, and --config or --unset")
			}
			change := kafka.SettingsChange{Kind: kmsg.ConfigResourceTypeGroupConfig, Name: args[0], Values: values}
			return conn.WithClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
				if err := alter(ctx, client, change, cmd.ErrOrStderr()); err != nil {
					return err
				}
				change.Warn(cmd, settings.Group)
				g := alteredGroup{change.Name, change.Set(), change.Unset()}
				return out.Show(cmd.OutOrStdout(), g, func(w io.Writer) error { return output.Line(w, "%s", g) })
			})
		},
	}
	cmd.Flags().StringArrayVarP(&set, "config", "c", nil, "a setting of the group, `key=value`; may be repeated")
	cmd.Flags().StringArrayVar(&unset, "unset", nil, "return the setting `key` to the broker's value; may be repeated")
	out.Register(cmd)
	return cmd
}

// alter waits for every broker, because the leader of each partition applies the settings itself.
func alter(ctx context.Context, client *kgo.Client, change kafka.SettingsChange, notes io.Writer) error {
	if err := change.Send(ctx, kafka.FreshestBroker(ctx, client), change.Name); err != nil {
		return clienterror.Of("alter group "+change.Name, err)
	}
	return kafka.SeenEverywhere(ctx, client, notes, func(ctx context.Context, broker int32) bool {
		described, err := kafka.DescribeSettings(ctx, client.Broker(int(broker)), change.Kind, change.Name)
		return err == nil && change.ShownIn(described)
	})
}

// alteredGroup is what `group alter` shows.
type alteredGroup struct {
	Group   string            `json:"group"`
	Configs map[string]string `json:"configs"` // those that the command set
	Unset   []string          `json:"unset"`
}

func (g alteredGroup) String() string {
	var parts []string
	for _, key := range slices.Sorted(maps.Keys(g.Configs)) {
		parts = append(parts, key+"="+g.Configs[key])
	}
	for _, key := range g.Unset {
		parts = append(parts, key+" unset")
	}
	return "altered " + g.Group + ": " + strings.Join(parts, ", ")
}
