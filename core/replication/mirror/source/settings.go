package source

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Settings are the values in effect for a topic.
type Settings struct {
	Values     map[string]string
	Overridden []string // those that are set for the topic itself
	Err        error
}

// Settings returns the named settings of each topic, or all of them if names is nil.
func (c *Client) Settings(ctx context.Context, topics, names []string) (map[string]Settings, error) {
	found := make(map[string]Settings, len(topics))
	for some := range slices.Chunk(topics, perRequest) {
		req := kmsg.NewPtrDescribeConfigsRequest()
		for _, topic := range some {
			found[topic] = Settings{Err: errNoAnswer}
			req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: names})
		}
		resp, err := ask[*kmsg.DescribeConfigsResponse](ctx, c, AnyBroker, req)
		if err != nil {
			return nil, err
		}
		for _, r := range resp.Resources {
			found[r.ResourceName] = settingsOf(r)
		}
	}
	return found, nil
}

func settingsOf(r kmsg.DescribeConfigsResponseResource) Settings {
	s := Settings{Values: map[string]string{}, Err: ErrorFor(r.ErrorCode, "DescribeConfigs", "topic "+r.ResourceName)}
	for _, c := range r.Configs {
		if c.Value == nil {
			continue
		}
		if s.Values[c.Name] = *c.Value; c.Source == kmsg.ConfigSourceDynamicTopicConfig {
			s.Overridden = append(s.Overridden, c.Name)
		}
	}
	return s
}
