//go:build integration

package compat

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

var sceneTime = flag.Duration("scenario-time", lab.Slack*time.Minute, "how long a scenario of TestShares may take")

// scene is one scenario on one target. Its group and its topic, which has one partition, have the same name.
type scene struct {
	target
	t          *testing.T
	ctx        context.Context
	client     shareClient
	admin      *kgo.Client
	name       string
	topicID    [16]byte
	transcript []string
}

func newScene(t *testing.T, on target, client shareClient, name string) *scene {
	admin, err := lab.Client(on.brokers...)
	must.NoError(t, err)
	t.Cleanup(admin.Close)
	ctx, cancel := context.WithTimeout(t.Context(), *sceneTime)
	t.Cleanup(cancel)
	return &scene{target: on, t: t, ctx: ctx, client: client, admin: admin, name: name}
}

// note adds a line to the transcript.
func (s *scene) note(step string, result any) {
	s.transcript = append(s.transcript, strings.ReplaceAll(fmt.Sprint(step, ": ", result), s.name, "NAME"))
}

// expect notes a result that the scenario knows in advance.
func (s *scene) expect(step, got, want string) {
	s.t.Helper()
	s.note(step, got)
	if got != want {
		s.t.Errorf("%s: got %q, want %q", step, got, want)
	}
}

// await notes a result that takes time to appear.
func (s *scene) await(step, want string, look func() string) {
	s.t.Helper()
	var got string
	for got = look(); got != want; {
		select {
		case <-s.ctx.Done():
			s.t.Fatalf("%s: still %q, want %q", step, got, want)
		case <-time.After(100 * time.Millisecond):
		}
		if next := look(); s.ctx.Err() == nil {
			got = next
		}
	}
	s.note(step, got)
}

// begin creates the topic, and makes the group read it from its start unless the settings say otherwise. A broker that knows
// the topic knows the settings.
func (s *scene) begin(settings ...string) {
	s.t.Helper()
	s.set(append([]string{"share.auto.offset.reset=earliest"}, settings...)...)
	s.createTopic(nil)
}

// set changes the group's settings, and waits until each broker has the last one.
func (s *scene) set(settings ...string) {
	s.t.Helper()
	var name, value string
	for _, setting := range settings {
		name, value, _ = strings.Cut(setting, "=")
		resp, err := (&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: s.name,
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}},
		}}}).RequestWith(s.ctx, s.admin)
		must.NoError(s.t, err)
		must.NoError(s.t, kerr.ErrorForCode(resp.Resources[0].ErrorCode))
	}
	req := &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: s.name, ConfigNames: []string{name}},
	}}
	for _, broker := range s.admin.SeedBrokers() {
		must.NoError(s.t, lab.Await(s.ctx, name+"="+value, func(ctx context.Context) (bool, string) {
			resp, err := req.RequestWith(ctx, broker)
			if err != nil || len(resp.Resources[0].Configs) != 1 {
				return false, fmt.Sprint(resp, err)
			}
			got := resp.Resources[0].Configs[0] // the broker's own setting may have the same value
			return got.Source == kmsg.ConfigSourceGroupConfig && *got.Value == value, fmt.Sprint(got)
		}))
	}
}

func (s *scene) createTopic(configs map[string]*string) {
	s.t.Helper()
	admin := kadm.NewClient(s.admin)
	created, err := admin.CreateTopic(s.ctx, 1, int16(len(s.brokers)), configs, s.name)
	must.NoError(s.t, err)
	s.topicID = created.ID
	if c := s.cluster; c != nil { // a new partition's move to the backend starts a leader epoch, which ends all locks
		must.NoError(s.t, c.AwaitReplication(s.ctx, c.Replication, s.name))
	}
	must.NoError(s.t, lab.Await(s.ctx, "the topic's leader", func(ctx context.Context) (bool, string) {
		ends, err := admin.ListEndOffsets(ctx, s.name)
		end, found := ends.Lookup(s.name, 0)
		return found && end.Err == nil && end.Offset == 0, fmt.Sprint(ends, err)
	}))
}

// batcher is a producer that writes the records of each call as one batch.
type batcher struct {
	*kgo.Client
	scene  *scene
	placed chan struct{}
}

func (b *batcher) OnProduceRecordPartitioned(*kgo.Record, int32) { b.placed <- struct{}{} }

func (s *scene) producer(opts ...kgo.Opt) *batcher {
	b := &batcher{scene: s, placed: make(chan struct{}, 1000)}
	var err error
	b.Client, err = kgo.NewClient(append(opts, kgo.SeedBrokers(s.brokers...), kgo.DefaultProduceTopic(s.name), kgo.ManualFlushing(),
		kgo.MetadataMinAge(50*time.Millisecond), kgo.UnknownTopicRetries(-1), kgo.WithHooks(b))...)
	must.NoError(s.t, err)
	s.t.Cleanup(b.Close)
	return b
}

func (b *batcher) write(records ...*kgo.Record) {
	s, promise := b.scene, kgo.AbortingFirstErrPromise(b.Client)
	for _, r := range records {
		b.Produce(s.ctx, r, promise.Promise())
	}
	for range records {
		select {
		case <-b.placed:
		case <-s.ctx.Done():
		}
	}
	must.NoError(s.t, errors.Join(b.Flush(s.ctx), promise.Err()))
}

// produce writes a batch of each size.
func (s *scene) produce(sizes ...int) {
	p := s.producer()
	for _, size := range sizes {
		p.write(repeated(size, "job")...)
	}
}

func repeated(count int, value string) []*kgo.Record {
	records := make([]*kgo.Record, count)
	for i := range records {
		records[i] = kgo.StringRecord(value)
	}
	return records
}

// awaitLag waits until the group has the given number of unfinished offsets.
func (s *scene) awaitLag(want int) {
	s.t.Helper()
	s.await("lag", fmt.Sprint(want), s.lag)
}

func (s *scene) lag() string {
	resp, err := (&kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{
		{GroupID: s.name, Topics: []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: s.name, Partitions: []int32{0}}}},
	}}).RequestWith(s.ctx, s.admin)
	if err != nil || len(resp.Groups[0].Topics) == 0 {
		return fmt.Sprint(resp, err)
	}
	return fmt.Sprint(resp.Groups[0].Topics[0].Partitions[0].Lag)
}

func (s *scene) awaitMembers(want int) {
	s.t.Helper()
	s.await("members", fmt.Sprint(want), func() string {
		resp, err := (&kmsg.ShareGroupDescribeRequest{GroupIDs: []string{s.name}}).RequestWith(s.ctx, s.admin)
		if err != nil || resp.Groups[0].ErrorCode != 0 {
			return fmt.Sprint(resp, err)
		}
		return fmt.Sprint(len(resp.Groups[0].Members))
	})
}
