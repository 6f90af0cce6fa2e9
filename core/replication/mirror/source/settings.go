package source

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

// TimestampDifference is the setting that limits timestamps in both directions before Kafka 4.0. KIP-937 replaced it with
// one setting per direction. If it is requested, Settings uses its value for each of the two that sets no limit.
const TimestampDifference = "message.timestamp.difference.max.ms"

const noLimit = "9223372036854775807"

// Settings are the values in effect for a topic or a group.
type Settings struct {
	Values     map[string]string
	Overridden []string // the names that are set on the topic or group itself
	// Expected holds the safest known proposal for each of the Values that is only provisional, if the two differ.
	Expected map[string]string
	Err      error
}

// Settings returns the named settings of each topic, or all of them if names is nil. broker may be AnyBroker.
func (c *Client) Settings(ctx context.Context, broker int32, topics, names []string) (map[string]Settings, error) {
	return c.describe(ctx, broker, kmsg.ConfigResourceTypeTopic, topics, names)
}

// GroupSettings returns all settings of each group. It returns nil if the source is too old to have any.
func (c *Client) GroupSettings(ctx context.Context, groups []string) (map[string]Settings, error) {
	versions, err := c.versions(ctx)
	if err != nil {
		return nil, err
	}
	// An older source would log an error for each request. Kafka 4.0 has brought these settings, and version 12 of Produce.
	if !offers(versions, kmsg.Produce, 12) && !offers(versions, kmsg.ShareGroupDescribe, 0) {
		return nil, nil
	}
	return c.describe(ctx, AnyBroker, kmsg.ConfigResourceTypeGroupConfig, groups, nil)
}

// ConfiguredGroups returns the groups that have settings of their own, even if they do not exist. Kafka lists them from 4.1 on.
func (c *Client) ConfiguredGroups(ctx context.Context) (names []string, _ error) {
	versions, err := c.versions(ctx)
	if err != nil || !offers(versions, kmsg.ListConfigResources, 1) {
		return nil, err
	}
	req := &kmsg.ListConfigResourcesRequest{ResourceTypes: []int8{int8(kmsg.ConfigResourceTypeGroupConfig)}}
	resp, err := ask[*kmsg.ListConfigResourcesResponse](ctx, c, AnyBroker, req)
	if err != nil {
		return nil, err
	}
	for _, r := range resp.ConfigResources {
		names = append(names, r.Name)
	}
	return names, ErrorFor(resp.ErrorCode, "DescribeConfigs", "the cluster")
}

func offers(versions *kmsg.ApiVersionsResponse, key kmsg.Key, version int16) bool {
	return slices.ContainsFunc(versions.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == key.Int16() && k.MaxVersion >= version })
}

func (c *Client) describe(ctx context.Context, broker int32, kind kmsg.ConfigResourceType, resources, names []string) (map[string]Settings, error) {
	found := make(map[string]Settings, len(resources))
	for some := range slices.Chunk(resources, perRequest) {
		req := kmsg.NewPtrDescribeConfigsRequest()
		for _, resource := range some {
			found[resource] = Settings{Err: errNoAnswer}
			req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kind, ResourceName: resource, ConfigNames: names})
		}
		resp, err := ask[*kmsg.DescribeConfigsResponse](ctx, c, broker, req)
		if err != nil {
			return nil, err
		}
		for _, r := range resp.Resources {
			found[r.ResourceName] = settingsOf(kind, r)
		}
	}
	return found, nil
}

func settingsOf(kind kmsg.ConfigResourceType, r kmsg.DescribeConfigsResponseResource) Settings {
	noun, own := "topic ", kmsg.ConfigSourceDynamicTopicConfig
	if kind == kmsg.ConfigResourceTypeGroupConfig {
		noun, own = "group ", kmsg.ConfigSourceGroupConfig
	}
	s := Settings{Values: map[string]string{}, Expected: map[string]string{}, Err: ErrorFor(r.ErrorCode, "DescribeConfigs", noun+r.ResourceName)}
	for _, c := range r.Configs {
		if c.Value == nil {
			continue
		}
		s.Values[c.Name] = *c.Value
		if expected, marked := protocol.Provisional(&c); marked && expected != *c.Value {
			s.Expected[c.Name] = expected
		}
		if c.Source == own {
			s.Overridden = append(s.Overridden, c.Name)
		}
	}
	if limit, reported := s.Values[TimestampDifference]; reported {
		for _, name := range []string{"message.timestamp.after.max.ms", "message.timestamp.before.max.ms"} {
			if s.Values[name] == "" || s.Values[name] == noLimit {
				s.Values[name] = limit
			}
		}
	}
	return s
}
