//go:build integration

package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// setEverything sets every setting that this version supports to its current value, on a topic, a broker and all
// brokers, and then removes it. Nodes of the released version thus encounter unknown settings in the metadata log.
func setEverything(ctx context.Context, t *testing.T, n *lab.Node) {
	t.Helper()
	client, err := lab.Client(n.Client)
	must.NoError(t, err)
	defer client.Close()
	broker := fmt.Sprint(n.ID)
	for _, r := range []struct {
		kind        kmsg.ConfigResourceType
		name, shown string // shown is the resource that has all settings
	}{
		{kind: kmsg.ConfigResourceTypeTopic, name: topicName, shown: topicName},
		{kind: kmsg.ConfigResourceTypeBroker, name: broker, shown: broker},
		{kind: kmsg.ConfigResourceTypeBroker, name: "", shown: broker},
	} {
		settings, err := settingsOf(ctx, client, r.kind, r.shown)
		must.NoError(t, err)
		settings = slices.DeleteFunc(settings, func(s kmsg.DescribeConfigsResponseResourceConfig) bool {
			if s.Name == "cordoned.log.dirs" || s.Name == "reassignment.throttled.rate" { // they need feature level 4
				return true
			}
			return s.ReadOnly || s.Value == nil || s.Source == kmsg.ConfigSourceDynamicTopicConfig
		})
		if len(settings) == 0 {
			t.Errorf("nothing can be set on %s %q", r.kind, r.name)
		}
		for _, op := range []kmsg.IncrementalAlterConfigOp{kmsg.IncrementalAlterConfigOpSet, kmsg.IncrementalAlterConfigOpDelete} {
			if err := alter(ctx, client, r.kind, r.name, op, settings); err != nil {
				t.Errorf("%s every setting of %s %q: %v", op, r.kind, r.name, err)
			}
		}
	}
}

func settingsOf(ctx context.Context, client *kgo.Client, kind kmsg.ConfigResourceType, name string) ([]kmsg.DescribeConfigsResponseResourceConfig, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	r := kmsg.NewDescribeConfigsRequestResource()
	r.ResourceType, r.ResourceName = kind, name
	req.Resources = append(req.Resources, r)
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	if len(resp.Resources) != 1 {
		return nil, errors.New("no answer for the resource")
	}
	return resp.Resources[0].Configs, kerr.ErrorForCode(resp.Resources[0].ErrorCode)
}

func alter(ctx context.Context, client *kgo.Client, kind kmsg.ConfigResourceType, name string, op kmsg.IncrementalAlterConfigOp, settings []kmsg.DescribeConfigsResponseResourceConfig) error {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	r := kmsg.NewIncrementalAlterConfigsRequestResource()
	r.ResourceType, r.ResourceName = kind, name
	for _, s := range settings {
		c := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
		c.Name, c.Op, c.Value = s.Name, op, s.Value
		r.Configs = append(r.Configs, c)
	}
	req.Resources = append(req.Resources, r)
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	if len(resp.Resources) != 1 {
		return errors.New("no answer for the resource")
	}
	answer := resp.Resources[0]
	if err := kerr.ErrorForCode(answer.ErrorCode); err != nil {
		if answer.ErrorMessage != nil {
			err = fmt.Errorf("%w: %s", err, *answer.ErrorMessage)
		}
		return err
	}
	return nil
}
