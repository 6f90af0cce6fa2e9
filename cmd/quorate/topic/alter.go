package topic

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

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
	"github.com/quorate/quorate/core/humanize"
)

// alteredTopic is what `topic alter` shows.
type alteredTopic struct {
	Name       string            `json:"name"`
	Partitions int               `json:"partitions"`
	Configs    map[string]string `json:"configs"` // those that the command set
	Unset      []string          `json:"unset"`
}

func newAlter(conn *kafka.Connection) *cobra.Command {
	var partitions int32
	var replicas int16
	var set, unset []string
	var moves reassignment.Flags
	cmd := &cobra.Command{
		Use:   "alter NAME",
		Short: "Change a topic's partitions, settings or replicas",
		Long: `Add partitions to a topic, and change its settings. Other settings are kept. All changes are
checked before any is made.

Partitions cannot be removed. Adding some changes the partition to which a key is sent, so
a key's new records are no longer ordered after its old ones.

--replicas changes the number of replicas of each partition, in a command of its own. It adds
replicas in other racks where it can, and first removes those that are out of sync.
` + reassignment.Help,
		Example: `  quorate topic alter orders --partitions 12
  quorate topic alter orders --config retention.ms=3600000 --unset cleanup.policy
  quorate topic alter orders --replicas 3 --throttle 50MB`,
		Args: cli.Arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			resizes := cmd.Flags().Changed("replicas")
			values, err := kafka.ParseChanges(set, unset)
			switch {
			case err != nil:
				return err
			case resizes && (len(values) > 0 || cmd.Flags().Changed("partitions")):
				return cli.Usagef("--replicas cannot be combined with --partitions, --config or --unset; run two commands")
			case resizes && replicas < 1:
				return cli.Usagef("--replicas is %d; a partition has at least 1", replicas)
			case resizes:
				return moves.Resize(cmd, conn, args[0], int(replicas))
			case moves.Given(cmd) != "":
				return cli.Usagef("--%s needs --replicas", moves.Given(cmd))
			case cmd.Flags().Changed("partitions") && partitions < 1:
				return cli.Usagef("--partitions is %d; a topic has at least 1", partitions)
			case partitions == 0 && len(values) == 0:
				return cli.Usagef("topic alter needs --partitions, --replicas, --config or --unset")
			}
			a := &alteration{Kind: kmsg.ConfigResourceTypeTopic, Name: args[0], Values: values, partitions: int(partitions)}
			return conn.WithClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
				if err := a.run(ctx, client); err != nil {
					return err
				}
				seen := func(ctx context.Context, broker int32) bool { return a.seenBy(ctx, client.Broker(int(broker))) }
				if err := kafka.SeenEverywhere(ctx, client, cmd.ErrOrStderr(), seen); err != nil {
					return err
				}
				t := a.result()
				return moves.Output().Show(cmd.OutOrStdout(), t, func(w io.Writer) error { return output.Line(w, "%s", t) })
			})
		},
	}
	cmd.Flags().Int32VarP(&partitions, "partitions", "p", 0, "the new total `number` of partitions")
	cmd.Flags().Int16VarP(&replicas, "replicas", "r", 0, "the new `number` of replicas of each partition")
	cmd.Flags().StringArrayVarP(&set, "config", "c", nil, "a setting of the topic, `key=value`; may be repeated")
	cmd.Flags().StringArrayVar(&unset, "unset", nil, "return the setting `key` to the broker's value; may be repeated")
	moves.Register(cmd)
	return cmd
}

// alteration is a change of a topic's settings and of its number of partitions, which takes two requests.
type alteration struct {
	kafka.SettingsChange
	partitions int // 0 keeps the number
	had        int // set by run
}

// run adds the partitions last, because that cannot be undone.
func (a *alteration) run(ctx context.Context, client *kgo.Client) error {
	adm, broker := kadm.NewClient(client), kafka.FreshestBroker(ctx, client)
	topics, err := adminclient.LookupTopics(ctx, adm, a.Name)
	if err != nil {
		return err
	}
	a.had = len(topics[a.Name].Partitions)
	a.partitions = cmp.Or(a.partitions, a.had)
	what := "alter topic " + a.Name
	if a.partitions < a.had {
		return fmt.Errorf("%s: it has %d partitions, and partitions cannot be removed", what, a.had)
	}
	if len(a.Values) > 0 {
		if err := a.addPartitions(ctx, adm.ValidateUpdatePartitions); err != nil {
			return clienterror.Of(what, err)
		}
		if err := a.Send(ctx, broker, a.Name); err != nil {
			return clienterror.Of(what, err)
		}
		what += ": its settings were changed, but no partitions were added"
	}
	if err := a.addPartitions(ctx, adm.UpdatePartitions); err != nil {
		return clienterror.Of(what, err)
	}
	return nil
}

func (a *alteration) addPartitions(ctx context.Context, request func(context.Context, int, ...string) (kadm.CreatePartitionsResponses, error)) error {
	if a.partitions == a.had {
		return nil
	}
	results, err := request(ctx, a.partitions, a.Name)
	if r := results[a.Name]; err == nil && r.Err != nil {
		return clienterror.Explain(r.Err, r.ErrMessage)
	}
	return err
}

func (a *alteration) seenBy(ctx context.Context, broker *kgo.Broker) bool {
	resp, err := metadataOf(topicIDs{a.Name: {}}).RequestWith(ctx, broker)
	if err != nil || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) < a.partitions {
		return false
	}
	if len(a.Values) == 0 {
		return true // the user may not be allowed to describe the settings
	}
	described, err := kafka.DescribeSettings(ctx, broker, a.Kind, a.Name)
	return err == nil && a.ShownIn(described)
}

func (a *alteration) result() alteredTopic {
	return alteredTopic{Name: a.Name, Partitions: a.partitions, Configs: a.Set(), Unset: a.Unset()}
}

func (t alteredTopic) String() string {
	parts := []string{humanize.Plural(t.Partitions, "partition")}
	for _, key := range slices.Sorted(maps.Keys(t.Configs)) {
		parts = append(parts, key+"="+t.Configs[key])
	}
	for _, key := range t.Unset {
		parts = append(parts, key+" unset")
	}
	return "altered " + t.Name + ": " + strings.Join(parts, ", ")
}
