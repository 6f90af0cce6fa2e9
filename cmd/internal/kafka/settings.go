package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/parse"
)

// ParseSettings parses KEY=VALUE pairs. from begins its error messages: the flag and a blank, or nothing for arguments.
func ParseSettings(from string, pairs []string) (map[string]*string, error) {
	out := make(map[string]*string, len(pairs))
	for _, pair := range pairs {
		key, value, ok := strings.Cut(pair, "=")
		if key = strings.TrimSpace(key); !ok || key == "" {
			return nil, cli.Usagef("%s%q is not key=value", from, pair)
		}
		value, err := parse.Setting(key, value)
		if err != nil {
			return nil, cli.Usagef("%s%s: %w", from, key, err)
		}
		if before := out[key]; before != nil && *before != value {
			return nil, cli.Usagef("%s%s is given more than once, but takes one value", from, key)
		}
		out[key] = &value
	}
	return out, nil
}

// SettingKeys returns the keys in typed, which may be lists with commas, as kafka-configs.sh takes them.
func SettingKeys(typed []string) (keys []string) {
	for _, list := range typed {
		for key := range strings.SplitSeq(list, ",") {
			keys = append(keys, strings.TrimSpace(key))
		}
	}
	return keys
}

// ParseChanges parses the flags --config and --unset into the values of a SettingsChange.
func ParseChanges(set, unset []string) (map[string]*string, error) {
	values, err := ParseSettings("--config ", set)
	if err != nil {
		return nil, err
	}
	for _, key := range SettingKeys(unset) {
		if values[key] != nil {
			return nil, cli.Usagef("--config and --unset both name %s", key)
		}
		values[key] = nil
	}
	return values, nil
}

// describedSetting is a setting as a broker describes it.
type describedSetting = kmsg.DescribeConfigsResponseResourceConfig

// DescribeSettings returns the settings of a topic, group or broker by key, each with its values at all levels.
func DescribeSettings(ctx context.Context, broker kmsg.Requestor, kind kmsg.ConfigResourceType, name string) (map[string]describedSetting, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources, req.IncludeSynonyms = []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name}}, true
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return nil, clienterror.Explain(err, "")
	}
	if len(resp.Resources) != 1 {
		return nil, errors.New("the broker did not return the settings")
	}
	r, all := resp.Resources[0], map[string]describedSetting{}
	for _, s := range r.Configs {
		all[s.Name] = s
	}
	return all, clienterror.ExplainCode(r.ErrorCode, r.ErrorMessage)
}

// CompleteSettings adds to a description those of the keys that it lacks, and fails if one is no setting. A broker leaves
// out a setting that has its default, if it is internal.
func CompleteSettings(described map[string]describedSetting, kind kmsg.ConfigResourceType, keys []string) error {
	for _, key := range keys {
		if _, ok := described[key]; ok {
			continue
		}
		def, ok := lookupFor(kind)(key)
		if !ok {
			return fmt.Errorf("there is no setting %q", key)
		}
		described[key] = describedSetting{Name: key, Value: &def.Default, Source: kmsg.ConfigSourceDefaultConfig}
	}
	return nil
}

// lookupFor returns the function that finds the settings of a topic, group or broker by name.
func lookupFor(kind kmsg.ConfigResourceType) func(name string) (settings.Setting, bool) {
	switch kind {
	case kmsg.ConfigResourceTypeTopic:
		return settings.Topic
	case kmsg.ConfigResourceTypeGroupConfig:
		return settings.Group
	default:
		return settings.Broker
	}
}

// SettingsChange sets and unsets settings of one topic, one group, one broker or all brokers. It is applied atomically.
type SettingsChange struct {
	Kind   kmsg.ConfigResourceType
	Name   string             // empty for all brokers
	Values map[string]*string // nil unsets
}

// Set returns the values that the change sets.
func (c SettingsChange) Set() map[string]string {
	set := map[string]string{}
	for key, value := range c.Values {
		if value != nil {
			set[key] = *value
		}
	}
	return set
}

// Unset returns the keys that the change unsets.
func (c SettingsChange) Unset() []string {
	keys := []string{}
	for key, value := range c.Values {
		if value == nil {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// Send makes the change. Brokers accept any key to unset, so it first looks for those among the settings of the topic,
// group or broker called model.
func (c SettingsChange) Send(ctx context.Context, broker kmsg.Requestor, model string) error {
	if unset := c.Unset(); len(unset) > 0 {
		known, err := DescribeSettings(ctx, broker, c.Kind, model)
		if err != nil {
			return err
		}
		if err := CompleteSettings(known, c.Kind, unset); err != nil {
			return err
		}
	}
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: c.Kind, ResourceName: c.Name}
	for _, key := range slices.Sorted(maps.Keys(c.Values)) {
		one := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: c.Values[key], Op: kmsg.IncrementalAlterConfigOpSet}
		if one.Value == nil {
			one.Op = kmsg.IncrementalAlterConfigOpDelete
		}
		resource.Configs = append(resource.Configs, one)
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = append(req.Resources, resource)
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return clienterror.Explain(err, "")
	}
	for _, r := range resp.Resources {
		err = cmp.Or(err, clienterror.ExplainCode(r.ErrorCode, r.ErrorMessage))
	}
	return err
}

// Warn names the values that are accepted, but not applied as they are.
func (c SettingsChange) Warn(cmd *cobra.Command, lookup func(name string) (settings.Setting, bool)) {
	set := c.Set()
	for _, key := range slices.Sorted(maps.Keys(set)) {
		if def, ok := lookup(key); ok && def.Remark(set[key]) != "" {
			cli.Warnf(cmd, "%s", def.Remark(set[key]))
		}
	}
}

// ShownIn reports whether a broker that describes these settings has seen the change.
func (c SettingsChange) ShownIn(described map[string]describedSetting) bool {
	source, lookup := kmsg.ConfigSourceDynamicBrokerConfig, lookupFor(c.Kind)
	switch {
	case c.Kind == kmsg.ConfigResourceTypeTopic:
		source = kmsg.ConfigSourceDynamicTopicConfig
	case c.Kind == kmsg.ConfigResourceTypeGroupConfig:
		source = kmsg.ConfigSourceGroupConfig
	case c.Name == "":
		source = kmsg.ConfigSourceDynamicDefaultBrokerConfig
	}
	for key, want := range c.Values {
		var got *string
		for _, level := range described[key].ConfigSynonyms {
			if level.Name == key && level.Source == source {
				got = level.Value
			}
		}
		if (got == nil) != (want == nil) {
			return false
		}
		if def, ok := lookup(key); ok && got != nil && *got != *want {
			if stored, err := def.Parse(*want); err == nil && stored != *got { // brokers store the normal form
				return false
			}
		}
	}
	return true
}
