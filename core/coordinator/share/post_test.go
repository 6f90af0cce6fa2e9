package share

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/coordinator/share/deadletter"
	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/protocol/record"
)

// post is a real deadletter.Writer, with the faults that a test asks for.
type post struct {
	*deadletter.Writer
	leaderless, cutOff atomic.Bool
	// losesAnswers makes each write look as if it had failed.
	losesAnswers atomic.Bool
	catchingUp   atomic.Pointer[func()]
}

func (b *broker) newPost() *post {
	p := new(post)
	p.Writer = deadletter.NewWriter(deadletter.Config{
		Self: 1, Inbox: deadletter.Inbox{Image: b.Current, Replicas: b.replicas}, MaxRequestBytes: 32 << 20,
		Leader: func(statestore.Key) int32 {
			if p.leaderless.Load() {
				return metadata.NoLeader
			}
			return 1
		},
		CreateTopic: func(context.Context, string) error { return errors.New("there are too few brokers") },
		CatchUp: func(context.Context) error {
			if f := p.catchingUp.Swap(nil); f != nil {
				(*f)()
			}
			if p.cutOff.Load() {
				return errors.New("there is no leader")
			}
			return nil
		},
	}, slog.New(slog.DiscardHandler), b.registry)
	b.post = p
	return p
}

func (p *post) Write(ctx context.Context, due deadletter.Due) (int64, *deadletter.Obstacle) {
	end, obstacle := p.Writer.Write(ctx, due)
	if p.losesAnswers.Load() {
		return 0, &deadletter.Obstacle{Cause: "lost"}
	}
	return end, obstacle
}

var (
	ofWorkers = metadata.ConfigResource{Type: metadata.GroupResource, Name: "workers"}
	ofBrokers = metadata.ConfigResource{Type: metadata.BrokerResource}
)

func ofTopic(name string) metadata.ConfigResource {
	return metadata.ConfigResource{Type: metadata.TopicResource, Name: name}
}

func (b *broker) set(of metadata.ConfigResource, name, value string) {
	b.apply(metadata.ConfigRecord{Resource: of, Name: name, Value: &value})
}

// sendLettersTo sets the group's dead-letter topic, with copies of the records.
func (b *broker) sendLettersTo(topic string) {
	b.set(ofWorkers, settings.DeadLetterCopy, "true")
	b.set(ofWorkers, settings.DeadLetterTopic, topic)
	b.configure(func(s *Settings) { s.DeadLetters = topic != "" })
}

// createForLetters creates a topic with one partition that is enabled for dead letters.
func (b *broker) createForLetters(topic string) {
	var id metadata.UUID
	copy(id[:], topic)
	b.apply(metadata.TopicRecord{Name: topic, ID: id}, metadata.PartitionRecord{TopicID: id, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1},
		metadata.ConfigRecord{Resource: ofTopic(topic), Name: settings.DeadLetterEnable, Value: new("true")})
}

// recordsOf returns copies of the records of a topic's first partition, once the couriers have had time to retry.
func (b *broker) recordsOf(topic string) (all []record.Record) {
	time.Sleep(2 * maxCourierBackoff)
	synctest.Wait()
	t, exists := b.Current().Topic(topic)
	if !exists {
		return nil
	}
	p, err := b.replicas.Partition(t.ID, 0)
	b.must(err)
	data, err := p.ReadLocal(0, 64<<20)
	b.must(err)
	for batch, err := range record.Split(data) {
		b.must(err)
		for r, err := range batch.Records(record.DefaultDecompressLimits()) {
			b.must(err)
			all = append(all, r)
		}
	}
	return all
}

// letters sums up each dead letter as its offset, its delivery count, the second word of its message, and its value.
func (b *broker) letters(topic string) (all []string) {
	for _, r := range b.recordsOf(topic) {
		all = append(all, fmt.Sprintf("%s#%s %s %.20q", r.Headers[2].Value, r.Headers[4].Value, strings.Fields(string(r.Headers[5].Value))[1], r.Value))
	}
	return all
}

// blocked returns the causes with their numbers of records, once the couriers have had time to retry.
func (b *broker) blocked() (all []string) {
	time.Sleep(2 * maxCourierBackoff)
	synctest.Wait()
	for _, l := range b.shares.BlockedLetters() {
		all = append(all, fmt.Sprint(l.Group, " ", l.Topic, " ", l.Cause, " ", l.Records))
	}
	return all
}

func (b *broker) lettersCounted(result string) float64 {
	families, err := b.registry.Gather()
	b.must(err)
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == "quorate_share_dead_letters_total" && m.GetLabel()[0].GetValue() == result {
				return m.GetCounter().GetValue()
			}
		}
	}
	return -1
}

// remind does what the group's coordinator does for a partition with waiting dead letters.
func (b *broker) remind(partition statestore.Key) {
	Reminder{
		Self: 1, Local: b.shares, Leader: func(statestore.Key) int32 { return 1 },
		Waiting: func(context.Context) []statestore.Waiting {
			return []statestore.Waiting{{Group: "workers", Partitions: []statestore.Key{partition}}}
		},
	}.round(b.t.Context())
	synctest.Wait()
}

// rejectFirst makes the group reject offset 0 of a topic's first partition, whatever it holds.
func (b *broker) rejectFirst(topic string) { b.rejectUpTo(topic, 0) }

func (b *broker) rejectUpTo(topic string, last int64) {
	t, _ := b.Current().Topic(topic)
	at := statestore.Key{Topic: t.ID}
	b.store.mu.Lock()
	b.store.saved[at] = statestore.Save{Epoch: statestore.NoEpoch, Ranges: []statestore.Range{{Last: last, Deliveries: 1, Reason: statestore.Rejected}}}
	b.store.mu.Unlock()
	b.remind(at)
}

func (b *broker) deleteRecords(before int64) {
	_, err := b.partition(0).DeleteRecords(b.t.Context(), before)
	b.must(err)
}
