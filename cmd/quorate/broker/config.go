package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/humanize"
)

func newConfig(conn *kafka.Connection) *cobra.Command {
	return cli.Parent(&cobra.Command{
		Use:   "config",
		Short: "Show and change the settings of running brokers",
		Long: `Show and change the settings of running brokers. Changes take effect at once and survive
restarts. A broker uses the first value that it finds: its own (--broker), the one for the
cluster, the one in its config file, or the default. Settings that delete data, or decide
durability or access, have one value in the cluster: a config file or --broker only proposes
one, which applies once all brokers propose it.`,
	}, newConfigGet(conn), newConfigSet(conn), newConfigUnset(conn))
}

// configFlags holds the flags that the `broker config` commands share.
type configFlags struct {
	broker int32
	one    bool // --broker was given
	out    output.Flag
}

// command completes cmd with the flags and with run.
func (f *configFlags) command(cmd *cobra.Command, run func(cmd *cobra.Command, args []string) error) *cobra.Command {
	cmd.Flags().Int32Var(&f.broker, "broker", 0, "only the broker with this `id` (default: all brokers)")
	f.out.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		f.one = cmd.Flags().Changed("broker")
		for _, arg := range args {
			if _, err := strconv.Atoi(arg); err == nil {
				return cli.Usagef("%q is not a setting; name a broker with --broker, and give a value as KEY=VALUE", arg)
			}
		}
		return run(cmd, args)
	}
	return cmd
}

func newConfigGet(conn *kafka.Connection) *cobra.Command {
	f, all := &configFlags{}, false
	cmd := &cobra.Command{
		Use:   "get [KEY...]",
		Short: "Show the values that brokers use, and where they come from",
		Long: `Show the values that the running brokers use, and where they come from: broker, cluster, file
or default. Without keys, show the settings that do not come from the default.`,
		Example: `  quorate broker config get
  quorate broker config get log.retention.ms --broker 1`,
		Args: cli.Arguments(0, -1),
	}
	cmd.Flags().BoolVar(&all, "all", false, "include the settings that have their default value")
	return f.command(cmd, func(cmd *cobra.Command, args []string) error {
		keys := kafka.SettingKeys(args)
		return conn.WithClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
			live, err := f.liveBrokers(ctx, client)
			if err == nil && len(live) == 0 {
				err = fmt.Errorf("broker %d is not running; see quorate broker list", f.broker)
			}
			if err != nil {
				return err
			}
			list, err := readBrokerSettings(ctx, client, live, keys)
			if !all && len(keys) == 0 {
				list = slices.DeleteFunc(list, func(r settingRow) bool { return r.Source == "default" })
			}
			if len(list) == 0 && err != nil {
				return err
			}
			return errors.Join(err, f.print(cmd, list))
		})
	})
}

func newConfigSet(conn *kafka.Connection) *cobra.Command {
	f := &configFlags{}
	return f.command(&cobra.Command{
		Use:   "set KEY=VALUE...",
		Short: "Change settings of all brokers, or of one",
		Long: `Change settings of all brokers, including those that join later, or of one. Then show the
values that the brokers use. If one setting is refused, none is changed.`,
		Example: `  quorate broker config set log.retention.ms=86400000
  quorate broker config set log.cleaner.threads=2 --broker 1`,
		Args: cli.Arguments(1, -1),
	}, func(cmd *cobra.Command, args []string) error {
		values, err := kafka.ParseSettings("", args)
		if err != nil {
			return err
		}
		return f.change(cmd, conn, values)
	})
}

func newConfigUnset(conn *kafka.Connection) *cobra.Command {
	f := &configFlags{}
	return f.command(&cobra.Command{
		Use:   "unset KEY...",
		Short: "Remove values that were set for all brokers, or for one",
		Long: `Remove values that were set for all brokers, or for one. Then show the values that the
brokers use instead. A broker's own value stays until it is unset with --broker.`,
		Example: `  quorate broker config unset log.retention.ms
  quorate broker config unset log.cleaner.threads --broker 1`,
		Args: cli.Arguments(1, -1),
	}, func(cmd *cobra.Command, args []string) error {
		values := map[string]*string{}
		for _, key := range kafka.SettingKeys(args) {
			values[key] = nil
		}
		return f.change(cmd, conn, values)
	})
}

// change applies values, where nil unsets, and prints the result.
func (f *configFlags) change(cmd *cobra.Command, conn *kafka.Connection, values map[string]*string) error {
	c := kafka.SettingsChange{Kind: kmsg.ConfigResourceTypeBroker, Values: values}
	if f.one {
		c.Name = brokerName(f.broker)
	}
	return conn.WithClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
		live, err := f.liveBrokers(ctx, client)
		if err != nil {
			return err
		}
		if err := changeBrokerSettings(ctx, client, c); err != nil {
			return clienterror.Of("change the broker settings", err)
		}
		c.Warn(cmd, settings.Broker)
		if len(live) == 0 {
			cli.Warnf(cmd, "broker %d is not running; the change applies when it starts", f.broker)
		}
		if err := kafka.SeenEverywhere(ctx, client, cmd.ErrOrStderr(), func(ctx context.Context, id int32) bool {
			if !slices.Contains(live, id) {
				return true
			}
			described, err := kafka.DescribeSettings(ctx, client.Broker(int(id)), c.Kind, brokerName(id))
			return err == nil && f.awaited(c).ShownIn(described)
		}); err != nil {
			return err
		}
		list, err := readBrokerSettings(ctx, client, live, slices.Collect(maps.Keys(values)))
		if err != nil {
			cli.Warnf(cmd, "the change was made, but cannot be shown: %s", clienterror.OneLine(err))
		}
		for _, r := range list {
			if f.one && settings.OfCluster(r.Key) != nil && values[r.Key] != nil && r.Source != "broker" {
				cli.Warnf(cmd, "%s has one value in the cluster, so this one applies once all brokers have it; to apply it now, leave out --broker", r.Key)
			}
			if !f.one && r.Source == "broker" {
				cli.Warnf(cmd, "%s is also set with --broker %s, and that value applies there", r.Key, humanize.IDs(r.Brokers))
			}
		}
		return f.print(cmd, list)
	})
}

// awaited returns the part of a change that brokers will show. One broker's value for a cluster setting may have to wait.
func (f *configFlags) awaited(c kafka.SettingsChange) kafka.SettingsChange {
	c.Values = maps.Clone(c.Values)
	maps.DeleteFunc(c.Values, func(key string, value *string) bool { return f.one && value != nil && settings.OfCluster(key) != nil })
	return c
}

// changeBrokerSettings goes through the controller, so that the settings of a stopped broker can be changed too.
func changeBrokerSettings(ctx context.Context, client *kgo.Client, c kafka.SettingsChange) error {
	id, err := kafka.Controller(ctx, client)
	if err != nil {
		return err
	}
	return c.Send(ctx, client.Broker(int(id)), brokerName(id))
}

// brokerName is a broker's name in requests about settings.
func brokerName(id int32) string { return strconv.Itoa(int(id)) }

// liveBrokers returns the running brokers that the flags select.
func (f *configFlags) liveBrokers(ctx context.Context, client *kgo.Client) ([]int32, error) {
	brokers, err := kadm.NewClient(client).ListBrokers(ctx)
	if err != nil {
		return nil, clienterror.Explain(err, "")
	}
	return slices.DeleteFunc(brokers.NodeIDs(), func(id int32) bool { return f.one && id != f.broker }), nil
}

// settingRow is a setting of the brokers that agree on its value and its source.
type settingRow struct {
	Key     string  `json:"key"`
	Value   string  `json:"value"`
	Source  string  `json:"source"`
	Brokers []int32 `json:"brokers"`
}

var settingSources = map[kmsg.ConfigSource]string{
	kmsg.ConfigSourceDynamicBrokerConfig:        "broker",
	kmsg.ConfigSourceDynamicDefaultBrokerConfig: "cluster",
	kmsg.ConfigSourceStaticBrokerConfig:         "file",
	kmsg.ConfigSourceDefaultConfig:              "default",
}

// readBrokerSettings returns the settings with these keys, or all settings. If a broker does not answer, it returns
// an error along with the settings of the others.
func readBrokerSettings(ctx context.Context, client *kgo.Client, brokers []int32, keys []string) ([]settingRow, error) {
	list := []settingRow{}
	var errs []error
	for _, id := range brokers {
		described, err := kafka.DescribeSettings(ctx, client.Broker(int(id)), kmsg.ConfigResourceTypeBroker, brokerName(id))
		if err != nil {
			errs = append(errs, clienterror.Of("broker "+brokerName(id), err))
			continue
		}
		if err := kafka.CompleteSettings(described, kmsg.ConfigResourceTypeBroker, keys); err != nil {
			return []settingRow{}, fmt.Errorf("%w; see quorate broker config get --all", err)
		}
		for key, s := range described {
			if len(keys) > 0 && !slices.Contains(keys, key) {
				continue
			}
			row := settingRow{Key: key, Value: *cmp.Or(s.Value, new("")), Source: cmp.Or(settingSources[s.Source], s.Source.String())}
			i := slices.IndexFunc(list, func(r settingRow) bool { return r.Key == key && r.Value == row.Value && r.Source == row.Source })
			if i < 0 {
				i, list = len(list), append(list, row)
			}
			list[i].Brokers = append(list[i].Brokers, id)
		}
	}
	slices.SortStableFunc(list, func(a, b settingRow) int { return cmp.Compare(a.Key, b.Key) })
	return list, errors.Join(errs...)
}

func (f *configFlags) print(cmd *cobra.Command, list []settingRow) error {
	var rows [][]any
	for _, r := range list {
		rows = append(rows, []any{r.Key, cmp.Or(r.Value, "-"), r.Source, humanize.IDs(r.Brokers)})
	}
	return f.out.Print(cmd.OutOrStdout(), list, []string{"key", "value", "source", "brokers"}, rows)
}
