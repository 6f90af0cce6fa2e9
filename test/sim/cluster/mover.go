package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/sleep"
)

// mover is the operator who changes quorate.replication: on the topic, and as the default of the other topics.
type mover struct{ *client }

// mechanism returns a value for the setting. In-sync replicas that sync lazily may lose records, and so are no choice.
func (c *client) mechanism() string {
	if !c.plan.moves.lazy && c.rand.IntN(4) == 0 {
		return isr
	}
	return oneOf(c.rand, c.plan.good()...).name
}

// begin puts all topics on a backend. If they sync lazily, it also waits until they are there.
func (m mover) begin(ctx context.Context) {
	m.moveAll(ctx, m.plan.backends[m.rand.IntN(2)].name)
	if m.plan.moves.lazy {
		m.insist(ctx, m.carried)
	}
}

func (m mover) moveAll(ctx context.Context, to string) {
	m.insist(ctx, func(ctx context.Context) error { return m.set(ctx, kmsg.ConfigResourceTypeBroker, "", to) })
	m.insist(ctx, func(ctx context.Context) error { return m.set(ctx, kmsg.ConfigResourceTypeTopic, topic, to) })
}

// run makes changes until ctx ends.
func (m mover) run(ctx context.Context) {
	for sleep.For(ctx, between(m.rand, 0, m.plan.moves.pace)) {
		// Faults make requests fail. The auditor knows which of them took effect.
		switch m.rand.IntN(4) {
		case 0:
			_ = m.elect(ctx)
		case 1:
			_ = m.set(ctx, kmsg.ConfigResourceTypeBroker, "", m.mechanism())
		default:
			_ = m.set(ctx, kmsg.ConfigResourceTypeTopic, topic, m.mechanism())
		}
	}
}

func (m mover) set(ctx context.Context, kind kmsg.ConfigResourceType, name, to string) error {
	m.trace.add(m.name, anyPartition, "moves %s to %s", cmp.Or(name, "the other topics"), to)
	resp, err := call[*kmsg.IncrementalAlterConfigsResponse](ctx, m.client, m.anyBroker(), 1, &kmsg.IncrementalAlterConfigsRequest{
		Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kind, ResourceName: name,
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: replicationSetting, Value: &to}},
		}},
	})
	if err != nil {
		return err
	}
	return explained(resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage)
}

// explained is like errorOf, with the broker's message.
func explained(code int16, message *string) error {
	if code == 0 || message == nil {
		return errorOf(code)
	}
	return fmt.Errorf("%w: %s", errorOf(code), *message)
}

// elect asks for the preferred leaders of all partitions.
func (m mover) elect(ctx context.Context) error {
	m.trace.add(m.name, anyPartition, "asks for the preferred leaders")
	resp, err := call[*kmsg.ElectLeadersResponse](ctx, m.client, m.anyBroker(), 2, &kmsg.ElectLeadersRequest{TimeoutMillis: 1000})
	return cmp.Or(err, errorOf(resp.ErrorCode))
}

// electUncleanly asks a broker for unclean elections in those partitions of the chosen topics that are on loglets, and
// returns their number.
func (m mover) electUncleanly(ctx context.Context, broker int32, chosen func(topic string) bool) (asked int, err error) {
	return m.forceLeaders(ctx, broker, func(name string, p *metadata.Partition) bool { return p.OnLoglet() && chosen(name) })
}

// forceLeaders asks a broker for unclean elections in the chosen partitions, and returns their number.
func (c *client) forceLeaders(ctx context.Context, broker int32, chosen func(topic string, p *metadata.Partition) bool) (asked int, err error) {
	req := &kmsg.ElectLeadersRequest{ElectionType: 1, TimeoutMillis: 1000}
	for _, t := range slices.SortedFunc(c.auditor.newest().Topics(), func(a, b *metadata.Topic) int { return cmp.Compare(a.Name, b.Name) }) {
		for n, p := range t.Partitions {
			if chosen(t.Name, p) {
				req.Topics = append(req.Topics, kmsg.ElectLeadersRequestTopic{Topic: t.Name, Partitions: []int32{int32(n)}})
			}
		}
	}
	if len(req.Topics) > 0 {
		c.auditor.forced.Store(true)
		_, err = call[*kmsg.ElectLeadersResponse](ctx, c, broker, 2, req)
	}
	return len(req.Topics), err
}

// configOf returns a topic's settings, without those of the config files. They do not name a backend.
func configOf(img *metadata.Image, name string) metadata.TopicConfig {
	return img.TopicConfig(name, img.BrokerConfig(1, nil))
}

// carried fails until every partition is on the mechanism that its topic names.
func (m mover) carried(context.Context) error {
	img := m.auditor.newest()
	for t := range img.Topics() {
		if img.IsMirrored(t.ID) {
			continue
		}
		config := configOf(img, t.Name)
		want := config.Replication()
		for i, p := range t.Partitions {
			if now, why := img.Replication(config, p); now != want || why != "" || want == isr && p.Slot != nil {
				return &violation{topicsReturn, anyPartition, fmt.Sprintf("%s-%d is on %s instead of %s: %s", t.Name, i, now, want, why)}
			}
		}
	}
	return nil
}

// settled fails until, in addition, only the loglets with partitions remain, and their logs are trimmed.
func (m mover) settled(ctx context.Context) error {
	if err := m.carried(ctx); err != nil {
		return err
	}
	img := m.auditor.newest()
	for l := range img.Loglets() {
		if l.Partitions == 0 || l.Ending != "" {
			return &violation{logletsAreRemoved, anyPartition, fmt.Sprintf("the metadata still has %+v", *l)}
		}
	}
	for _, machine := range m.all() {
		stored := machine.groups.backends()
		for _, b := range m.plan.good() {
			var want []consensus.GroupID
			for l := range img.Loglets() {
				if _, member := l.Member(int32(machine.host)); member && l.Backend == b.name {
					want = append(want, l.ID)
				}
			}
			if got := machine.groups.list(b); !slices.Equal(got, want) || len(want) == 0 && slices.Contains(stored, b.name) {
				return &violation{logletsAreRemoved, anyPartition, fmt.Sprintf("%v has a directory of %s with the groups %v, but needs %v", machine, b.name, got, want)}
			}
		}
	}
	return m.auditor.checkTrimmed(0)
}
