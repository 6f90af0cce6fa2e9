package benchload

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab/verifiableload"
	"github.com/quorate/quorate/core/sleep"
)

// settings returns the settings to create the topic with.
func (t Topic) settings() map[string]*string {
	if t.Replication == "" {
		return t.Configs
	}
	settings := map[string]*string{}
	maps.Copy(settings, t.Configs)
	settings[verifiableload.ReplicationSetting] = &t.Replication
	return settings
}

// awaitReplication waits until the topic is on its mechanism. It does not change the setting of an existing topic,
// which may have other users.
func (t Topic) awaitReplication(ctx context.Context, client *kgo.Client) error {
	set, err := replicationSetting(ctx, client, t.Name)
	switch {
	case err != nil:
		return fmt.Errorf("read the settings of topic %s: %w", t.Name, err)
	case set == "":
		return fmt.Errorf("topic %s has no setting %s, so this cluster offers no choice of replication; omit --replication", t.Name, verifiableload.ReplicationSetting)
	case !strings.EqualFold(set, t.Replication):
		return fmt.Errorf("topic %s has %s=%s, not %s; use a new topic, or change the setting with \"quorate topic alter\"", t.Name, verifiableload.ReplicationSetting, set, t.Replication)
	}
	return verifiableload.Replication{Client: client, Topic: t.Name, Mechanism: t.Replication}.Await(ctx)
}

// replicationSetting returns the topic's setting, or "" if the cluster does not know it.
func replicationSetting(ctx context.Context, client *kgo.Client, topic string) (string, error) {
	for {
		described, err := kadm.NewClient(client).DescribeTopicConfigs(ctx, topic)
		if err != nil {
			return "", err
		}
		resource, err := described.On(topic, func(r *kadm.ResourceConfig) error { return r.Err })
		if errors.Is(err, kerr.UnknownTopicOrPartition) && sleep.For(ctx, refreshEvery) {
			continue // this broker has not heard of the new topic yet
		}
		for _, c := range resource.Configs {
			if c.Key == verifiableload.ReplicationSetting {
				return strings.TrimSpace(c.MaybeValue()), nil
			}
		}
		return "", err
	}
}

// watchReplication calls measure, and returns why the topic left its mechanism meanwhile, or "".
func (t Topic) watchReplication(ctx context.Context, client *kgo.Client, measure func() error) (string, error) {
	if t.Replication == "" {
		return "", measure()
	}
	return verifiableload.Replication{Client: client, Topic: t.Name, Mechanism: t.Replication}.Watch(ctx, measure)
}
