package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/core/settings"
)

// parseSettings parses KEY=VALUE pairs. from begins its error messages: the flag and a blank, or nothing for arguments.
func parseSettings(from string, pairs []string) (map[string]*string, error) {
	out := make(map[string]*string, len(pairs))
	for _, pair := range pairs {
		key, value, ok := strings.Cut(pair, "=")
		if key = strings.TrimSpace(key); !ok || key == "" {
			return nil, cli.Usagef("%s%q is not key=value", from, pair)
		}
		if before := out[key]; before != nil && *before != value {
			return nil, cli.Usagef("%s%s is given more than once, but takes one value", from, key)
		}
		out[key] = &value
	}
	return out, nil
}

// settingKeys returns the keys in typed, which may be lists with commas, as kafka-configs.sh takes them.
func settingKeys(typed []string) (keys []string) {
	for _, list := range typed {
		for key := range strings.SplitSeq(list, ",") {
			keys = append(keys, strings.TrimSpace(key))
		}
	}
	return keys
}

// describedSetting is a setting as a broker describes it.
type describedSetting = kmsg.DescribeConfigsResponseResourceConfig

// describeSettings returns the settings of a topic or a broker by key, each with its values at all levels.
func describeSettings(ctx context.Context, broker kmsg.Requestor, kind kmsg.ConfigResourceType, name string) (map[string]describedSetting, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources, req.IncludeSynonyms = []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name}}, true
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return nil, explain(err, "")
	}
	if len(resp.Resources) != 1 {
		return nil, errors.New("the broker did not return the settings")
	}
	r, all := resp.Resources[0], map[string]describedSetting{}
	for _, s := range r.Configs {
		all[s.Name] = s
	}
	return all, explainCode(r.ErrorCode, r.ErrorMessage)
}

// checkKeys returns an error if one of the keys is not among the known settings.
func checkKeys(known map[string]describedSetting, keys []string) error {
	for _, key := range keys {
		if _, ok := known[key]; !ok {
			return fmt.Errorf("there is no setting %q", key)
		}
	}
	return nil
}

// settingsChange sets and unsets settings of one topic, one broker or all brokers. It is applied atomically.
type settingsChange struct {
	kind   kmsg.ConfigResourceType
	name   string             // empty for all brokers
	values map[string]*string // nil unsets
}

// unset returns the keys that the change unsets. Brokers accept any key there, so callers check them with checkKeys.
func (c settingsChange) unset() []string {
	keys := []string{}
	for key, value := range c.values {
		if value == nil {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

func (c settingsChange) send(ctx context.Context, broker kmsg.Requestor) error {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: c.kind, ResourceName: c.name}
	for _, key := range slices.Sorted(maps.Keys(c.values)) {
		one := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: c.values[key], Op: kmsg.IncrementalAlterConfigOpSet}
		if one.Value == nil {
			one.Op = kmsg.IncrementalAlterConfigOpDelete
		}
		resource.Configs = append(resource.Configs, one)
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = append(req.Resources, resource)
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return explain(err, "")
	}
	for _, r := range resp.Resources {
		err = cmp.Or(err, explainCode(r.ErrorCode, r.ErrorMessage))
	}
	return err
}

// shownIn reports whether a broker that describes these settings has seen the change.
func (c settingsChange) shownIn(described map[string]describedSetting) bool {
	source, lookup := kmsg.ConfigSourceDynamicBrokerConfig, settings.Broker
	if c.kind == kmsg.ConfigResourceTypeTopic {
		source, lookup = kmsg.ConfigSourceDynamicTopicConfig, settings.Topic
	} else if c.name == "" {
		source = kmsg.ConfigSourceDynamicDefaultBrokerConfig
	}
	for key, want := range c.values {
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
