//go:build integration && linux

package network

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/cmd/lab/verifiableload"
	"github.com/quorate/quorate/test/must"
)

const (
	rate    = 9   // records a second of each producer
	padding = 500 // makes a record too large for LargePackets
)

// An application uses one client library. It has an idempotent producer for each of its topics, and consumers in groups.
type application interface {
	// awaitProgress waits until every partition has acknowledged a record that was produced after the call, and every
	// group has committed that record.
	awaitProgress(context.Context) error
	// takeSlowest returns the longest wait for an acknowledgement from a topic since the last call.
	takeSlowest(topic string) time.Duration
	// finish stops the clients, and checks what they were told against what the cluster holds.
	finish(context.Context) error
}

// A plan names the topics and groups of an application.
type plan struct {
	name    string
	brokers Brokers
	topics  []string
}

func newPlan(name string, brokers Brokers, mechanisms []string) plan {
	p := plan{name: name, brokers: brokers}
	for _, mechanism := range mechanisms {
		p.topics = append(p.topics, name+"."+mechanism)
	}
	return p
}

// groups returns the topic of each group. Their names have consecutive hashes, so each node coordinates one.
func (p plan) groups() map[string]string {
	groups := map[string]string{}
	for i := range Nodes {
		groups[fmt.Sprint(p.name, "-", i)] = p.topics[i%len(p.topics)]
	}
	return groups
}

// franz is the application of franz-go.
type franz struct {
	plan
	producers map[string]*lab.Workload  // by topic
	consumers map[string]*lab.Consumers // by group
}

func startFranz(t *testing.T, p plan) application {
	f := &franz{plan: p, producers: map[string]*lab.Workload{}, consumers: map[string]*lab.Consumers{}}
	for _, topic := range p.topics {
		w, err := lab.StartLoad(t.Context(), verifiableload.Config{Bootstrap: p.brokers, Topic: topic, Partitions: Nodes, Rate: rate, Padding: padding, Patient: true})
		must.NoError(t, err)
		t.Cleanup(func() { w.Stop(t.Context()) }) // closes the clients after a failure
		f.producers[topic] = w
	}
	for group, topic := range p.groups() {
		c, err := lab.StartConsumers(t.Context(), p.brokers, group, topic, 1)
		must.NoError(t, err)
		f.consumers[group] = c
	}
	return f
}

func (f *franz) awaitProgress(ctx context.Context) error {
	for _, w := range f.producers {
		if err := w.AwaitEveryPartition(ctx); err != nil {
			return err
		}
	}
	for group, topic := range f.groups() {
		if err := f.consumers[group].AwaitCommitted(ctx, f.producers[topic].Ends()); err != nil {
			return err
		}
	}
	return nil
}

func (f *franz) takeSlowest(topic string) time.Duration { return f.producers[topic].TakeSlowest() }

func (f *franz) finish(ctx context.Context) (err error) {
	for _, w := range f.producers {
		err = errors.Join(err, w.Stop(ctx), w.Verify(ctx, f.brokers...))
	}
	for _, c := range f.consumers {
		err = errors.Join(err, c.Stop(), c.Verify(ctx, f.brokers...))
	}
	return err
}
