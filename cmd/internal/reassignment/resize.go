package reassignment

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/core/adminclient/logletstatus"
	"github.com/quorate/quorate/core/cluster/balance"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/humanize"
)

// Resize gives each partition of a topic this many replicas.
func (f *Flags) Resize(cmd *cobra.Command, conn *kafka.Connection, topic string, replicas int) error {
	return f.connect(cmd, conn, func(ctx context.Context, r *run) error { return r.pursue(ctx, resize{topic, replicas}) })
}

type resize struct {
	topic    string
	replicas int
}

func (z resize) plan(s *snapshot) ([]balance.Move, error) {
	if _, exists := s.partitions[key{topic: z.topic}]; !exists {
		return nil, fmt.Errorf("there is no topic %s, or you may not describe it; see quorate topic list", z.topic)
	}
	brokers, partitions := s.forPlanner(func(reassignment) bool { return false })
	for n, p := range partitions {
		known := s.partitions[key{p.Topic, p.Number}]
		partitions[n].Pinned = p.Pinned || p.Topic != z.topic
		partitions[n].Lagging = without(p.Replicas, known.isr)
		partitions[n].Grouped = known.consensus && z.replicas%2 == 1
	}
	moves, err := balance.Resize(brokers, partitions, func(balance.Partition) int { return z.replicas })
	if err != nil {
		return nil, fmt.Errorf("cannot give %s %s: %w; add a broker, start one that is down, or undo a drain", z.topic, humanize.Plural(z.replicas, "replica"), err)
	}
	return moves, nil
}

// begin refuses what the topic's settings rule out.
func (z resize) begin(ctx context.Context, r *run, s *snapshot, moves []balance.Move) error {
	if err := z.checkLeaders(s); r.dryRun && err != nil {
		r.warnf("%v", err)
	}
	var refusal error
	shrinks := slices.ContainsFunc(moves, func(m balance.Move) bool { return len(m.To) < len(m.From) })
	err := r.cluster.ask(ctx, "read the settings of "+z.topic, func(ctx context.Context, controller kmsg.Requestor) error {
		described, err := kafka.DescribeSettings(ctx, controller, kmsg.ConfigResourceTypeTopic, z.topic)
		refusal = z.checkSettings(described, shrinks)
		return err
	})
	if err == nil && refusal != nil {
		return refused{refusal}
	}
	return err
}

// checkSettings returns an error if the new number of replicas contradicts a setting of the topic itself.
func (z resize) checkSettings(described map[string]kmsg.DescribeConfigsResponseResourceConfig, shrinks bool) error {
	own := func(name string) string {
		if described[name].Source != kmsg.ConfigSourceDynamicTopicConfig {
			return ""
		}
		return *cmp.Or(described[name].Value, new(""))
	}
	if minISR, _ := strconv.Atoi(own(settings.MinISR)); shrinks && minISR > z.replicas { // unset reads as 0
		return fmt.Errorf("%s has %s=%d, which %s cannot meet; first run quorate topic alter %s --config %s=%d",
			z.topic, settings.MinISR, minISR, humanize.Plural(z.replicas, "replica"), z.topic, settings.MinISR, z.replicas)
	}
	backend := own(settings.Replication)
	if err := metadata.CheckReplicas(z.replicas, 0); err != nil && backend != "" && backend != logletstatus.InSyncReplicas {
		return fmt.Errorf("%s has %s=%s, and %w; choose such a number, or first run quorate topic alter %s --config %s=%s",
			z.topic, settings.Replication, backend, err, z.topic, settings.Replication, logletstatus.InSyncReplicas)
	}
	return nil
}

func (z resize) covers(k key) bool { return k.topic == z.topic }

func (resize) awaits(reassignment) bool { return true }

func (resize) check(*status) error { return nil }

func (resize) emptied() drain { return nil }

func (z resize) verdict(s *snapshot) (string, error) {
	if err := z.checkLeaders(s); err != nil {
		return "", err
	}
	return fmt.Sprintf("each partition of %s has %s", z.topic, humanize.Plural(z.replicas, "replica")), nil
}

// checkLeaders returns an error if a partition keeps its replicas because it has no leader.
func (z resize) checkLeaders(s *snapshot) error {
	var stuck []string
	for _, k := range sortedKeys(s.partitions) {
		if p := s.partitions[k]; z.covers(k) && p.leader < 0 && len(p.replicas) != z.replicas {
			stuck = append(stuck, k.String())
		}
	}
	if len(stuck) == 0 {
		return nil
	}
	return fmt.Errorf("the replicas of %s without a leader cannot change: %s; start a broker that has the records, and run the command again",
		humanize.Plural(len(stuck), "partition"), some(stuck, ", "))
}
