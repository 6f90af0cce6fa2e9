package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/quorate/cli"
)

// alteredTopic is what `topic alter` shows.
type alteredTopic struct {
	Name       string            `json:"name"`
	Partitions int               `json:"partitions"`
	Configs    map[string]string `json:"configs"` // those that the command set
	Unset      []string          `json:"unset"`
}

func newTopicAlter(conn *connection) *cobra.Command {
	var partitions int32
	var set, unset []string
	var out output
	cmd := &cobra.Command{
		Use:   "alter NAME",
		Short: "Add partitions to a topic, and change its settings",
		Long: `Add partitions to a topic, and change its settings. Other settings are kept. All changes are
checked before any is made.

Partitions cannot be removed. Adding some changes the partition to which a key is sent, so
a key's new records are no longer ordered after its old ones.`,
		Example: `  quorate topic alter orders --partitions 12
  quorate topic alter orders --config retention.ms=3600000 --unset cleanup.policy`,
		Args: cli.Arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			values, err := topicChanges(set, unset)
			switch {
			case err != nil:
				return err
			case cmd.Flags().Changed("partitions") && partitions < 1:
				return cli.Usagef("--partitions is %d; a topic has at least 1", partitions)
			case partitions == 0 && len(values) == 0:
				return cli.Usagef("topic alter needs --partitions, --config or --unset")
			}
			a := &alteration{settingsChange: settingsChange{kmsg.ConfigResourceTypeTopic, args[0], values}, partitions: int(partitions)}
			return conn.withClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
				if err := a.run(ctx, client); err != nil {
					return err
				}
				seen := func(ctx context.Context, broker int32) bool { return a.seenBy(ctx, client.Broker(int(broker))) }
				if err := seenEverywhere(ctx, client, cmd.ErrOrStderr(), seen); err != nil {
					return err
				}
				t := a.result()
				return out.report(cmd.OutOrStdout(), t, t.String())
			})
		},
	}
	cmd.Flags().Int32VarP(&partitions, "partitions", "p", 0, "the new total `number` of partitions")
	cmd.Flags().StringArrayVarP(&set, "config", "c", nil, "a setting of the topic, `key=value`; may be repeated")
	cmd.Flags().StringArrayVar(&unset, "unset", nil, "return the setting `key` to the broker's value; may be repeated")
	out.register(cmd)
	return cmd
}

func topicChanges(set, unset []string) (map[string]*string, error) {
	values, err := parseSettings("--config ", set)
	if err != nil {
		return nil, err
	}
	for _, key := range settingKeys(unset) {
		if values[key] != nil {
			return nil, cli.Usagef("--config and --unset both name %s", key)
		}
		values[key] = nil
	}
	return values, nil
}

// alteration is a change of a topic's settings and of its number of partitions, which takes two requests.
type alteration struct {
	settingsChange
	partitions int // 0 keeps the number
	had        int // set by run
}

// run adds the partitions last, because that cannot be undone.
func (a *alteration) run(ctx context.Context, client *kgo.Client) error {
	adm, broker := kadm.NewClient(client), freshestBroker(ctx, client)
	topics, err := partitionsOf(ctx, adm, a.name)
	if err != nil {
		return err
	}
	a.had = len(topics[a.name].Partitions)
	a.partitions = cmp.Or(a.partitions, a.had)
	what := "alter topic " + a.name
	if a.partitions < a.had {
		return fmt.Errorf("%s: it has %d partitions, and partitions cannot be removed", what, a.had)
	}
	if len(a.values) > 0 {
		if err := a.addPartitions(ctx, adm.ValidateUpdatePartitions); err != nil {
			return failure(what, err)
		}
		if err := a.changeSettings(ctx, broker); err != nil {
			return failure(what, err)
		}
		what += ": its settings were changed, but no partitions were added"
	}
	if err := a.addPartitions(ctx, adm.UpdatePartitions); err != nil {
		return failure(what, err)
	}
	return nil
}

func (a *alteration) changeSettings(ctx context.Context, broker kmsg.Requestor) error {
	if unset := a.unset(); len(unset) > 0 {
		known, err := describeSettings(ctx, broker, a.kind, a.name)
		if err := cmp.Or(err, checkKeys(known, unset)); err != nil {
			return err
		}
	}
	return a.send(ctx, broker)
}

func (a *alteration) addPartitions(ctx context.Context, request func(context.Context, int, ...string) (kadm.CreatePartitionsResponses, error)) error {
	if a.partitions == a.had {
		return nil
	}
	results, err := request(ctx, a.partitions, a.name)
	if r := results[a.name]; err == nil && r.Err != nil {
		return explain(r.Err, r.ErrMessage)
	}
	return err
}

func (a *alteration) seenBy(ctx context.Context, broker *kgo.Broker) bool {
	resp, err := metadataOf(topicIDs{a.name: {}}).RequestWith(ctx, broker)
	if err != nil || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) < a.partitions {
		return false
	}
	if len(a.values) == 0 {
		return true // the user may not be allowed to describe the settings
	}
	described, err := describeSettings(ctx, broker, a.kind, a.name)
	return err == nil && a.shownIn(described)
}

func (a *alteration) result() alteredTopic {
	t := alteredTopic{Name: a.name, Partitions: a.partitions, Configs: map[string]string{}, Unset: a.unset()}
	for key, value := range a.values {
		if value != nil {
			t.Configs[key] = *value
		}
	}
	return t
}

func (t alteredTopic) String() string {
	parts := []string{plural(t.Partitions, "partition")}
	for _, key := range slices.Sorted(maps.Keys(t.Configs)) {
		parts = append(parts, key+"="+t.Configs[key])
	}
	for _, key := range t.Unset {
		parts = append(parts, key+" unset")
	}
	return "altered " + t.Name + ": " + strings.Join(parts, ", ")
}
