package compare

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/cmd/lab/verifiableload"
	"github.com/quorate/quorate/consensus/consensustest/fsyncpause"
	"github.com/quorate/quorate/core/sleep"
)

// Measures names these durations in its labels.
const (
	frozenFor = 2 * time.Second
	slowSync  = 200 * time.Millisecond
	slowFor   = 3 * slowSync
)

// Each outage has a topic of one partition, named after its measure.
const (
	slowTopic   = "records_slow"
	freezeTopic = "records_freeze"
	killTopic   = "records_kill"
)

// createFollowed creates the topics that the victim follows.
func (b *testbed) createFollowed(ctx context.Context) error {
	for _, topic := range []string{slowTopic, freezeTopic} {
		if err := b.cluster.CreateTopicOn(ctx, topic, 1, b.bystander, b.victim, b.controller); err != nil {
			return err
		}
	}
	return b.await(ctx, slowTopic)
}

// leader returns a topic's leader. That is the preferred one, unless the backend cannot transfer its leadership.
func (b *testbed) leader(ctx context.Context, topic string, preferred *lab.Node) (leader *lab.Node, err error) {
	if err := b.await(ctx, topic); err != nil {
		return nil, err
	}
	transfers := b.visit.again || slices.Contains(b.run.result.Contenders[b.visit.contender].Abilities.Capabilities, "leader-transfer")
	patient := time.Now().Add(3 * time.Second) // an election may have moved it for good
	err = lab.Await(ctx, "the leader of "+topic, func(ctx context.Context) (bool, string) {
		leader, err = b.cluster.Leader(ctx, b.controller, topic, 0)
		return err == nil && (leader == preferred || !transfers || time.Now().After(patient)), fmt.Sprint(err)
	})
	return leader, err
}

// outage notes the longest time without an acknowledgement while disturb runs.
func (b *testbed) outage(ctx context.Context, topic string, disturb func(context.Context, *verifiableload.Load) (time.Duration, error)) error {
	return b.watched(ctx, topic, []string{topic}, func() error {
		return b.run.whileLoaded(ctx, b.visit, b.cluster, topic, outageRate, func(ctx context.Context, l *verifiableload.Load) error {
			l.Mark()
			gap, err := disturb(ctx, l)
			if err != nil {
				return fmt.Errorf("%s: %w", topic, err)
			}
			b.run.note(b.visit, topic, gap.Seconds())
			return nil
		})
	})
}

func (b *testbed) slowFollower(ctx context.Context) error {
	leader, err := b.leader(ctx, slowTopic, b.bystander)
	if err != nil {
		return err
	}
	if why := b.cannotSlow(leader); why != "" {
		b.run.omissions = append(b.run.omissions, b.visit.remark(slowTopic, why))
		return nil
	}
	return b.outage(ctx, slowTopic, func(ctx context.Context, l *verifiableload.Load) (time.Duration, error) {
		b.gate.Delay(slowSync)
		err := sleep.OrError(ctx, slowFor)
		b.gate.Delay(0)
		if err != nil {
			return 0, err
		}
		return lab.AwaitGap(ctx, l)
	})
}

// cannotSlow returns why the gate would not give a topic a slow follower, or "".
func (b *testbed) cannotSlow(leader *lab.Node) string {
	if !b.visit.again && b.run.result.Contenders[b.visit.contender].onStore() {
		return storeSyncs
	}
	if b.ungated != nil {
		return "this system does not allow delaying syncs: " + b.ungated.Error()
	}
	if how := fsyncpause.Bypass(b.victim.PID()); how != "" {
		return "its syncs cannot be delayed, because it uses " + how
	}
	if leader == b.victim {
		return "it chose the node with the slow disk as leader"
	}
	return ""
}

func (b *testbed) freezeFollower(ctx context.Context) error {
	leader, err := b.leader(ctx, freezeTopic, b.bystander)
	if err != nil {
		return err
	}
	follower := b.victim
	if leader == b.victim {
		follower = b.bystander
	}
	return b.outage(ctx, freezeTopic, func(ctx context.Context, l *verifiableload.Load) (time.Duration, error) {
		thaw, err := follower.Freeze()
		if err != nil {
			return 0, err
		}
		if err := errors.Join(sleep.OrError(ctx, frozenFor), thaw()); err != nil {
			return 0, err
		}
		return lab.AwaitGap(ctx, l)
	})
}

func (b *testbed) killLeader(ctx context.Context) error {
	if err := b.await(ctx, freezeTopic); err != nil { // the victim has recovered
		return err
	}
	if err := b.cluster.CreateTopicOn(ctx, killTopic, 1, b.victim, b.bystander, b.controller); err != nil {
		return err
	}
	if _, err := b.leader(ctx, killTopic, b.victim); err != nil {
		return err
	}
	return b.outage(ctx, killTopic, func(ctx context.Context, l *verifiableload.Load) (time.Duration, error) {
		return b.cluster.FailLeader(ctx, lab.Killed, killTopic, l)
	})
}

// restoreVictim waits until the victim has recovered from the outages. If it is still behind its gate, which would add
// to the time of every sync, it is restarted first.
func (b *testbed) restoreVictim(ctx context.Context) error {
	if b.victim.PID() == b.gatedPID {
		if err := b.victim.Stop(ctx); err != nil {
			return err
		}
		if err := lab.StartNodes(ctx, b.victim); err != nil {
			return err
		}
	}
	return b.await(ctx, freezeTopic)
}
