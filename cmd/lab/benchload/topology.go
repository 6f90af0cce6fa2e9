package benchload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Topic describes the topic under load.
type Topic struct {
	Name string
	// Partitions and Replicas apply to a topic that does not exist yet; -1 is the broker's default.
	// For an existing topic, Partitions must match or be -1.
	Partitions int32
	Replicas   int16
	Configs    map[string]*string
	// Replication, unless empty, is the mechanism to measure. A new topic is created with it, an existing one must be
	// set to it, and the run starts once all partitions are on it.
	Replication string
}

// refreshEvery bounds how often the leaders are looked up.
const refreshEvery = 50 * time.Millisecond

// topology tracks a topic's partition leaders.
type topology struct {
	client  *kgo.Client
	topic   string
	id      kadm.TopicID
	brokers []int32
	leaders atomic.Pointer[[]int32] // by partition; -1: no leader
	onMove  func(leaders []int32)

	mu   sync.Mutex // one refresh at a time
	last time.Time
}

// prepare creates the topic unless it exists, and waits until every partition has a leader.
func prepare(ctx context.Context, client *kgo.Client, t Topic, timeout time.Duration) (*topology, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	made, err := create(ctx, kadm.NewClient(client), t)
	if err != nil {
		return nil, fmt.Errorf("create topic %s: %w", t.Name, err)
	}
	top, err := discover(ctx, client, t.Name, made)
	if err == nil && t.Partitions > 0 && top.partitions() != int(t.Partitions) {
		return nil, fmt.Errorf("topic %s has %d partitions, not %d", t.Name, top.partitions(), t.Partitions)
	}
	if err == nil && t.Replication != "" {
		if err = t.awaitReplication(ctx, client); err == nil {
			top, err = discover(ctx, client, t.Name, made) // the backend has elected its own leaders
		}
	}
	if err == nil { // the leaders may not have learned of their role yet
		_, err = spansOf(ctx, client, t.Name, true)
	}
	return top, err
}

// maxPartitionsPerRequest is the maximum number of partitions to create in one request.
const maxPartitionsPerRequest = 2000

// create creates a topic unless it exists, adding its partitions in steps. It returns the number of partitions created.
func create(ctx context.Context, adm *kadm.Client, t Topic) (made int32, err error) {
	made = min(t.Partitions, maxPartitionsPerRequest)
	resp, err := adm.CreateTopics(ctx, made, t.Replicas, t.settings(), t.Name)
	if err != nil {
		return 0, err
	}
	if r := resp[t.Name]; errors.Is(r.Err, kerr.TopicAlreadyExists) {
		return 0, nil
	} else if r.Err != nil {
		return 0, fmt.Errorf("%w %s", r.Err, r.ErrMessage)
	}
	for made < t.Partitions {
		made = min(t.Partitions, made+maxPartitionsPerRequest)
		resp, err := adm.UpdatePartitions(ctx, int(made), t.Name)
		if err != nil {
			return 0, err
		}
		if r := resp[t.Name]; r.Err != nil {
			return 0, fmt.Errorf("%w %s", r.Err, r.ErrMessage)
		}
	}
	return made, nil
}

// discover waits until a topic has at least the given number of partitions, all with a leader.
func discover(ctx context.Context, client *kgo.Client, topic string, least int32) (*topology, error) {
	top := &topology{client: client, topic: topic}
	pause := time.NewTicker(refreshEvery)
	defer pause.Stop()
	for {
		err := top.ask(ctx)
		if leaders := top.leaders.Load(); err == nil && !slices.Contains(*leaders, -1) && len(*leaders) >= int(least) {
			return top, nil
		}
		select {
		case <-pause.C:
		case <-ctx.Done():
			return nil, fmt.Errorf("wait for the leaders of topic %s: %w", topic, errors.Join(err, ctx.Err()))
		}
	}
}

// ask looks up the leaders.
func (t *topology) ask(ctx context.Context) error {
	meta, err := kadm.NewClient(t.client).Metadata(ctx, t.topic)
	if err != nil {
		return err
	}
	topic := meta.Topics[t.topic]
	if topic.Err != nil {
		return topic.Err
	}
	if len(topic.Partitions) == 0 {
		return fmt.Errorf("topic %s has no partitions", t.topic)
	}
	leaders := make([]int32, len(topic.Partitions))
	for i := range leaders {
		leaders[i] = -1
		if p, ok := topic.Partitions[int32(i)]; ok && p.Err == nil {
			leaders[i] = p.Leader
		}
	}
	t.id, t.brokers = topic.ID, meta.Brokers.NodeIDs()
	t.leaders.Store(&leaders)
	return nil
}

// refresh looks up the leaders again after a broker denied being the leader or did not respond.
// Calls are rate-limited.
func (t *topology) refresh(ctx context.Context) error {
	asked := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.last.After(asked) {
		return nil // another worker refreshed in the meantime
	}
	pause := time.NewTimer(time.Until(t.last.Add(refreshEvery)))
	defer pause.Stop()
	select {
	case <-pause.C:
	case <-ctx.Done():
		return ctx.Err()
	}
	err := t.ask(ctx)
	t.last = time.Now()
	if err == nil && t.onMove != nil {
		t.onMove(*t.leaders.Load())
	}
	return err
}

func (t *topology) leader(partition int32) int32 { return (*t.leaders.Load())[partition] }

func (t *topology) partitions() int { return len(*t.leaders.Load()) }
