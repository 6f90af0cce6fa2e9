//go:build integration

package compat

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// Each of health's remedies for a dead-letter topic lets the waiting record through. The topic is on nodes 2 and 3, and
// the group's on node 1.
//
//test:long
func TestUnusableDeadLetterTopic(t *testing.T) {
	ctx := within(t, fullDiskPatience)
	c := smallCluster{t: t, Cluster: startShareCluster(t, lab.Options{Backend: backends[0], Nodes: 3})}
	must.NoError(t, c.CreateTopicOn(ctx, "jobs", 1, c.Node(1)))
	must.NoError(t, c.CreateTopicOn(ctx, "dlq.jobs", 1, c.Node(2), c.Node(3)))
	must.NoError(t, c.CreateTopicOn(ctx, "dlq.alone", 1, c.Node(3)))
	const name, enable = "group alter workers --config errors.deadletterqueue.topic.name=", " --config errors.deadletterqueue.group.enable=true"
	run := func(command string) func() { return func() { c.await(ctx, command, "") } }
	run("topic alter dlq.alone --config min.insync.replicas=1" + enable)()
	run(name + "dlq.new --config errors.deadletterqueue.copy.record.enable=true --config share.auto.offset.reset=earliest")()
	stop, restart := func() { must.NoError(t, c.Node(3).Stop(ctx)) }, func() { must.NoError(t, lab.StartNodes(ctx, c.Node(3))) }
	member := c.client(kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"))

	for i, step := range []struct {
		cause, says string
		spoil       []func()
		remedy      func()
	}{
		{"missing", "run quorate topic create dlq.new" + enable, nil, run("topic create dlq.new" + enable)},
		{"wrong_name", "change the group's", []func(){run(name + "jobs")}, run(name + "dlq.new")},
		{"not_enabled", "run quorate topic alter dlq.jobs" + enable, []func(){run(name + "dlq.jobs")}, run("topic alter dlq.jobs" + enable)},
		{"too_large", "raise the topic's", []func(){run("topic alter dlq.jobs --config max.message.bytes=100")}, run("topic alter dlq.jobs --config max.message.bytes=1000")},
		{
			"full", "is on a full disk",
			[]func(){run("broker config set disk.min.free.bytes=1000000000000000"), func() { c.await(ctx, "cluster health", "(?s)node 2 is full.*node 3 is full") }},
			run("broker config unset disk.min.free.bytes"),
		},
		{"no_leader", "start its brokers", []func(){run(name + "dlq.alone"), stop}, restart},
		{"not_enough_replicas", "lower its min.insync.replicas", []func(){run(name + "dlq.jobs"), run("topic alter dlq.jobs --config min.insync.replicas=2"), stop}, restart},
	} {
		run("produce jobs job")()
		held := member.PollFetches(ctx).Records()
		must.NoError(t, ctx.Err())
		for _, spoil := range step.spoil {
			spoil()
		}
		member.MarkAcks(kgo.AckReject, held...)
		must.NoError(t, member.FlushAcks(ctx))
		c.awaitPage(ctx, "/metrics", fmt.Sprintf(`quorate_share_blocked_dead_letters{cause=%q,consumergroup="workers"} 1`, step.cause))
		must.NoError(t, lab.Await(ctx, step.says, func(ctx context.Context) (bool, string) {
			out, _, _ := c.Run(ctx, "cluster", "health", "-b", c.Node(1).Client) // it fails while a node is down
			return strings.Contains(out, `group "workers" cannot write 1 dead letter`) && strings.Contains(out, step.says), out
		}))
		step.remedy()
		c.awaitPage(ctx, "/metrics", fmt.Sprintf(`quorate_share_dead_letters_total{result="written"} %d\n`, i+1))
	}
}
