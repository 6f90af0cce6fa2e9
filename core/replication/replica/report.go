package replica

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/metadata/trie"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol"
)

// A report sends a follower's safe end to its leader while a fetch is waiting there. On the wire it is
// a Fetch for zero bytes, on its own connection. Unless the leader is distant, one report is in flight at a time. The next
// covers all progress made meanwhile. If no fetch is waiting, the next fetch carries the safe end instead.

// The connections to a leader. Responses on a connection are ordered, so a report must not share one with
// the fetch that is waiting.
const (
	laneFetches = "fetch"
	laneReports = "fetch-durable"
)

// reported is the part of a position that reports keep up to date.
type reported struct {
	leader, epoch, partitionEpoch int32

	safe int64
}

func (pos position) reported() reported {
	return reported{leader: pos.leader, epoch: pos.epoch, partitionEpoch: pos.partitionEpoch, safe: pos.safe}
}

// reportDurable schedules a report if the leader needs one to acknowledge writes or to admit this
// follower to the ISR. Call it whenever the safe end or the partition epoch may have changed.
func (r *followerRole) reportDurable() {
	r.positionChanged() // before asking is read, so that either the next fetch or a report has it
	l := r.current()
	if l == nil || l.mine || l.syncMode() != log.SyncAlways && l.inISR(r.host.cfg.BrokerID) {
		return
	}
	r.catchUpHighWatermark()
	if f := r.fetcher.Load(); f != nil && f.leader == l.leader && f.asking.Load() {
		f.reports.add(r)
	}
}

// reportMeanwhile is called before the fetcher waits for the disk. It sends no fetches during that
// time, so all its partitions depend on reports.
func (r *followerRole) reportMeanwhile() {
	f := r.fetcher.Load()
	if f == nil {
		return
	}
	f.asking.Store(true)
	f.reports.keep(r)
	for other := range f.changed.peek() {
		f.reports.keep(other)
	}
	wake(f.reports.kick)
}

// unreported returns the position if the leader does not know how much is durable.
func (r *followerRole) unreported(leader int32) (pos position, ok bool) {
	r.mu.Lock()
	before := r.reported
	r.mu.Unlock()
	pos, ok = r.position(leader)
	return pos, ok && before != pos.reported()
}

// forgetReport is called when a report may not have arrived.
func (r *followerRole) forgetReport() {
	r.mu.Lock()
	r.reported = reported{epoch: -1}
	r.mu.Unlock()
}

// runReports sends reports until ctx ends.
func (f *fetcher) runReports(ctx context.Context) {
	var failures atomic.Int32
	var overlapping sync.WaitGroup
	defer overlapping.Wait()
	slots := make(chan struct{}, interbroker.MaxDepth)
	for {
		select {
		case <-ctx.Done():
			return
		case <-f.recall:
			f.sendRecall(ctx)
			continue
		case <-f.reports.kick:
		}
		positions := f.unreported()
		if len(positions) == 0 {
			continue
		}
		if pace := f.set.peers.Pace(f.leader); pace.Distant() && failures.Load() == 0 {
			slots <- struct{}{}
			answered := make(chan struct{})
			overlapping.Go(func() {
				f.deliverReport(ctx, positions, &failures)
				close(answered)
				<-slots
			})
			sleep.OrSignal(ctx, pace.Gap, answered)
		} else if failed := f.deliverReport(ctx, positions, &failures); failed > 0 {
			sleep.For(ctx, f.set.cfg.backoff(failed))
		}
	}
}

// deliverReport sends a report, or schedules another. It updates and returns the number of consecutive failures.
func (f *fetcher) deliverReport(ctx context.Context, positions map[*followerRole]position, failures *atomic.Int32) int {
	f.set.metrics.reports.Inc()
	if err := f.report(ctx, positions); err == nil {
		failures.Store(0)
		return 0
	} else if ctx.Err() == nil {
		f.log.Debug("cannot report durable offsets", "error", err) // a lasting problem also fails the fetches, which log it
	}
	for p := range positions {
		p.forgetReport()
		f.reports.add(p)
	}
	return int(failures.Add(1))
}

// unreported takes the partitions whose durable end the leader does not know.
func (f *fetcher) unreported() map[*followerRole]position {
	var positions map[*followerRole]position
	for p := range f.reports.take() {
		if pos, ok := p.unreported(f.leader); ok {
			if positions == nil {
				positions = map[*followerRole]position{}
			}
			positions[p] = pos
		}
	}
	return positions
}

// report sends one report and applies the high watermarks in the response. Errors and divergence are
// left to the regular fetch.
func (f *fetcher) report(ctx context.Context, positions map[*followerRole]position) error {
	ctx, cancel := context.WithTimeout(ctx, f.set.cfg.FetchTimeout)
	defer cancel()
	req := f.newRequest()
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes = 0, 0, 0
	addParts(req, sorted(positions, 0), positions, 0)
	resp, _, err := f.send(ctx, laneReports, req, nil)
	if err != nil {
		return err
	}
	f.eachAnswer(positions, resp, func(p *followerRole, part *kmsg.FetchResponseTopicPartition) {
		p.learnHighWatermark(positions[p], part)
	})
	return nil
}

// eachAnswer calls do for each requested partition in a response.
func (f *fetcher) eachAnswer(positions map[*followerRole]position, resp *kmsg.FetchResponse, do func(*followerRole, *kmsg.FetchResponseTopicPartition)) {
	for i := range resp.Topics {
		t := &resp.Topics[i]
		for j := range t.Partitions {
			part := &t.Partitions[j]
			p, ok := trie.Get(f.set.partitions.current(), partitionKey{metadata.UUID(t.TopicID), part.Partition})
			if !ok {
				continue
			}
			if _, asked := positions[&p.inSync.follower]; asked {
				do(&p.inSync.follower, part)
			}
		}
	}
}

// learnHighWatermark applies the high watermark from a report's response. It stays valid throughout the leader
// epoch, even if the position has advanced. It is ignored during a dispute or a comparison, because only a fetch's response may
// end those, and the leader then sends it with one.
func (r *followerRole) learnHighWatermark(pos position, part *kmsg.FetchResponseTopicPartition) {
	if part.ErrorCode != int16(protocol.None) || part.DivergingEpoch.EndOffset >= 0 {
		return
	}
	r.mu.Lock()
	mark := int64(-1)
	l := r.current()
	follows := l != nil && !l.mine && l.leader == pos.leader && l.epoch == pos.epoch
	if follows && !r.dispute.open && r.comparisonStep(l) == compared {
		mark = r.followHighWatermark(part.HighWatermark)
	}
	r.mu.Unlock()
	if mark >= 0 {
		r.highWatermarkMoved(mark)
	}
}

// isReport reports whether the request is a follower's report rather than a fetch.
func (p *FetchPlan) isReport() bool { return p.Replica && p.MaxBytes <= 0 }

// serveReport is the leader's side of a report. Positions pass the same checks as in a fetch, and the
// results carry offsets but no records.
func (s *fetchService) serveReport(plan FetchPlan) []FetchResult {
	if len(plan.Parts) == 0 {
		s.recalls.recall(plan.ReplicaID)
		return nil
	}
	began := time.Now()
	results := make([]FetchResult, len(plan.Parts))
	for i, part := range plan.Parts {
		p, err := s.partitions.find(part.TopicID, part.Partition)
		if err == nil {
			part.MaxBytes, part.MinOne = 0, false
			results[i].ReadResult, err = p.Read(part.ReadRequest)
		}
		results[i].Err = err
	}
	s.metrics.fetches[1].read.Observe(time.Since(began).Seconds())
	return results
}
