package timeseries

import (
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/replica"
)

// Rate is the traffic of clients per second. It leaves out replication, committed offsets and transaction markers.
type Rate struct{ BytesIn, BytesOut, RecordsIn float64 }

func (r Rate) plus(other Rate) Rate {
	return Rate{r.BytesIn + other.BytesIn, r.BytesOut + other.BytesOut, r.RecordsIn + other.RecordsIn}
}

func rateOf(from, to replica.Traffic, d time.Duration) Rate {
	seconds := max(d, time.Second).Seconds() // a node that has just started has no meaningful rate yet
	return Rate{float64(to.BytesIn-from.BytesIn) / seconds, float64(to.BytesOut-from.BytesOut) / seconds, float64(to.RecordsIn-from.RecordsIn) / seconds}
}

// reading is the state of a node's counters.
type reading struct {
	at     time.Time
	topics map[metadata.UUID]replica.Traffic
	total  replica.Traffic
}

// recorder keeps the traffic of this node.
type recorder struct {
	replicas Replicas

	mu           sync.Mutex
	older, newer reading
	steps        []Rate // up to newer.at, the oldest first
}

func newRecorder(replicas Replicas, now time.Time) *recorder {
	return &recorder{replicas: replicas, older: reading{at: now}, newer: reading{at: now}}
}

func (r *recorder) read(now time.Time) reading {
	topics, total := r.replicas.Traffic()
	return reading{now, topics, total}
}

// record adds a step, or as many as have passed if the process was stopped meanwhile.
func (r *recorder) record(now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := r.read(now)
	elapsed := now.Sub(r.newer.at)
	passed := min(max(1, int(elapsed.Round(Step)/Step)), windowSteps)
	r.steps = slices.Delete(r.steps, 0, max(0, len(r.steps)+passed-windowSteps))
	for range passed {
		r.steps = append(r.steps, rateOf(r.newer.total, next.total, elapsed))
	}
	r.older, r.newer = r.newer, next
}

// nodeThroughput is one node's share of Throughput. It has no absolute times, because clocks differ.
type nodeThroughput struct {
	Steps []Rate        // the oldest first
	Age   time.Duration // since the end of the last step
	Now   Rate
}

func (r *recorder) throughput(now time.Time) nodeThroughput {
	r.mu.Lock()
	defer r.mu.Unlock()
	return nodeThroughput{Steps: slices.Clone(r.steps), Age: now.Sub(r.newer.at), Now: rateOf(r.older.total, r.read(now).total, now.Sub(r.older.at))}
}

// topicRates returns the rates over the last one to two steps, of the topics that have had traffic in that time.
func (r *recorder) topicRates(img *metadata.Image, now time.Time) map[string]Rate {
	r.mu.Lock()
	defer r.mu.Unlock()
	rates := map[string]Rate{}
	for id, traffic := range r.read(now).topics {
		if t, ok := img.TopicByID(id); ok && traffic != r.older.topics[id] {
			rates[t.Name] = rateOf(r.older.topics[id], traffic, now.Sub(r.older.at))
		}
	}
	return rates
}
