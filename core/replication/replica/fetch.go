package replica

import (
	"context"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// FetchPlan is a whole Fetch request over many partitions.
type FetchPlan struct {
	Parts []FetchPart // earlier parts have first claim on MaxBytes
	// MinBytes is how much to wait for, up to MaxWait. The fetch does not wait if it is zero, or if a
	// size limit already cuts a partition short.
	MinBytes int
	MaxBytes int // for all partitions, although a first batch may exceed it; 0 with Replica is a report
	MaxWait  time.Duration
	// Replica is set if the reader is a follower: it waits for the log's end instead
	// of the high watermark. Every part's ReadRequest then names it.
	Replica   bool
	ReplicaID int32 // the follower's broker
	// Watchlist is set for an incremental fetch, whose Parts are the entries taken from it.
	Watchlist *Watchlist
	// More is called when the Watchlist changes during the wait. It takes the new entries and returns their
	// parts, whose results follow those of Parts. If failed is set, the wait ends.
	More func() (parts []FetchPart, failed bool)
}

// FetchPart is one partition of a FetchPlan.
type FetchPart struct {
	TopicID   metadata.UUID
	Partition int32
	ReadRequest
}

// FetchResult is the answer to the FetchPart of the same index.
type FetchResult struct {
	ReadResult
	Err error // a *protocol.Error as Partition.Read or Manager.Partition returns it
}

// Fetch reads partitions and waits until MinBytes are available, MaxWait has passed, ctx ends, or a
// partition fails or diverges. A follower is also answered soon after a high watermark moves.
//
// The results are in the order of plan.Parts. Fetch ignores their MinOne: only
// the first partition with data may exceed the limits with its first batch (KIP-74).
func (m *Manager) Fetch(ctx context.Context, plan FetchPlan) []FetchResult {
	return m.fetches.serve(ctx, plan)
}

// fetchService answers the fetches of consumers and followers, and the followers' reports. It only looks partitions up,
// and never waits for an image to be applied.
type fetchService struct {
	partitions *partitionTable
	quotas     *quotas
	metrics    *metrics
	recalls    recalls
}

func newFetchService(partitions *partitionTable, q *quotas, ms *metrics) *fetchService {
	return &fetchService{partitions: partitions, quotas: q, metrics: ms, recalls: recalls{by: map[int32]chan struct{}{}}}
}

func (s *fetchService) serve(ctx context.Context, plan FetchPlan) []FetchResult {
	if plan.isReport() {
		return s.serveReport(plan)
	}
	f := newLongPoll(s, plan)
	stages := &s.metrics.fetches[0]
	if plan.Replica {
		stages = &s.metrics.fetches[1]
	}
	if plan.Watchlist != nil {
		plan.Watchlist.begin(f.began)
	}
	done := f.read() || plan.MaxWait <= 0
	if done && f.onlyDownloads() {
		f.plan.MinBytes, f.plan.MaxWait, done = 1, downloadWait, false
	}
	looked := time.Now()
	stages.read.Observe(looked.Sub(f.began).Seconds())
	if !done {
		f.await(ctx)
		stages.wait.Observe(time.Since(looked).Seconds())
	}
	f.check()
	f.noteQuiet()
	s.countSent(f.throttled)
	if !plan.Replica {
		f.countFetched()
	}
	return f.results
}

// downloadWait is how long a fetch that does not wait for new records waits for tiered ones, like Kafka's
// remote.fetch.max.wait.ms. Its client would take an empty response to mean that there are none.
const downloadWait = 2 * time.Second

// onlyDownloads reports whether the response would be empty, although records are on their way from the object store.
func (f *longPoll) onlyDownloads() (pending bool) {
	for i := range f.results {
		res := &f.results[i]
		if res.Records != nil || res.urgent() {
			return false
		}
		pending = pending || res.Downloading
	}
	return pending
}
