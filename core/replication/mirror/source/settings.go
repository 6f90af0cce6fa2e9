package source

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// TimestampDifference is the setting that limits timestamps in both directions before Kafka 4.0. KIP-937 replaced it with
// one setting per direction. If it is requested, Settings uses its value for each of the two that sets no limit.
const TimestampDifference = "message.timestamp.difference.max.ms"

const noLimit = "9223372036854775807"

// Settings are the values in effect for a topic.
type Settings struct {
	Values     map[string]string
	Overridden []string // the names that are set on the topic itself
	Err        error
}

// Settings returns the named settings of each topic, or all of them if names is nil. broker may be AnyBroker.
func (c *Client) Settings(ctx context.Context, broker int32, topics, names []string) (map[string]Settings, error) {
	found := make(map[string]Settings, len(topics))
	for some := range slices.Chunk(topics, perRequest) {
		req := kmsg.NewPtrDescribeConfigsRequest()
		for _, topic := range some {
			found[topic] = Settings{Err: errNoAnswer}
			req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: names})
		}
		resp, err := ask[*kmsg.DescribeConfigsResponse](ctx, c, broker, req)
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
	if limit, reported := s.Values[TimestampDifference]; reported {
		for _, name := range []string{"message.timestamp.after.max.ms", "message.timestamp.before.max.ms"} {
			if s.Values[name] == "" || s.Values[name] == noLimit {
				s.Values[name] = limit
			}
		}
	}
	return s
}
