//go:build integration

package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

func (s *sample) checkSettings(ctx context.Context, t *testing.T) {
	t.Helper()
	for _, n := range s.Nodes() {
		brokers, err := s.admin.DescribeBrokerConfigs(ctx, int32(n.ID))
		must.NoError(t, err)
		must.NoError(t, brokers[0].Err)
		var got []string
		for _, c := range brokers[0].Configs {
			switch c.Source {
			case kmsg.ConfigSourceDynamicDefaultBrokerConfig:
				got = append(got, "all: "+c.Key+"="+c.MaybeValue())
			case kmsg.ConfigSourceDynamicBrokerConfig:
				got = append(got, "own: "+c.Key+"="+c.MaybeValue())
			}
		}
		want := []string{"all: message.max.bytes=2000000"}
		if n.ID == 1 {
			want = append(want, "own: log.cleaner.backoff.ms=20000")
		}
		wantLines(t, fmt.Sprint("settings of broker ", n.ID), got, want...)
	}
}

// setCleanerBackoff changes broker 1's own back-off, which overrides the short one from the command line.
func (s *sample) setCleanerBackoff(ctx context.Context, t *testing.T, milliseconds string) {
	t.Helper()
	altered, err := s.admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: "log.cleaner.backoff.ms", Value: &milliseconds}}, 1)
	must.NoError(t, err)
	must.NoError(t, altered[0].Err)
}

// setEverything sets every setting that this version supports to its current value, on a topic, a broker and all
// brokers, and then removes it. Nodes of the previous release thus encounter unknown settings in the metadata log.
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
		{kind: kmsg.ConfigResourceTypeTopic, name: inSyncTopic, shown: inSyncTopic},
		{kind: kmsg.ConfigResourceTypeBroker, name: broker, shown: broker},
		{kind: kmsg.ConfigResourceTypeBroker, name: "", shown: broker},
	} {
		settings, err := settingsOf(ctx, client, r.kind, r.shown)
		must.NoError(t, err)
		settings = slices.DeleteFunc(settings, func(s kmsg.DescribeConfigsResponseResourceConfig) bool {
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
