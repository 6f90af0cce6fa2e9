package adminclient

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/clienterror"
)

// GroupSetting is a setting with its value for one group.
type GroupSetting struct {
	Key    string `json:"key"`
	Value  string `json:"value"`
	Source string `json:"source"` // group, broker or default
	// Inherited is the value that applies if the group has none of its own.
	Inherited string `json:"-"`
}

// Own reports whether the value is set on the group.
func (s GroupSetting) Own() bool { return s.Source == "group" }

// DeadLetterTopic returns the dead-letter topic that a group's settings name, or "".
func DeadLetterTopic(settings []GroupSetting) string {
	for _, s := range settings {
		if s.Key == "errors.deadletterqueue.topic.name" {
			return s.Value
		}
	}
	return ""
}

// GroupSettings returns the settings of a group by key. The group need not exist.
func GroupSettings(ctx context.Context, broker kmsg.Requestor, group string) ([]GroupSetting, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources, req.IncludeSynonyms = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group}}, true
	resp, err := req.RequestWith(ctx, broker)
	switch {
	case err != nil:
	case len(resp.Resources) != 1:
		err = errors.New("the broker did not return them")
	default:
		err = clienterror.ExplainCode(resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage)
	}
	if err != nil {
		return nil, clienterror.Of("describe the settings of group "+group, err)
	}
	all := []GroupSetting{}
	for _, c := range resp.Resources[0].Configs {
		s := GroupSetting{Key: c.Name, Value: orEmpty(c.Value), Source: "broker"}
		switch c.Source {
		case kmsg.ConfigSourceGroupConfig:
			s.Source = "group"
		case kmsg.ConfigSourceDefaultConfig:
			s.Source = "default"
		}
		for _, level := range slices.Backward(c.ConfigSynonyms) {
			if level.Source != kmsg.ConfigSourceGroupConfig {
				s.Inherited = orEmpty(level.Value)
			}
		}
		all = append(all, s)
	}
	slices.SortFunc(all, func(a, b GroupSetting) int { return cmp.Compare(a.Key, b.Key) })
	return all, nil
}
