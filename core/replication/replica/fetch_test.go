package replica

import (
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/protocol"
)

// poll fetches for up to a second, and returns the bytes of each partition and the time it took.
func (p fixture) poll(minBytes, maxBytes int, requests ...ReadRequest) (sizes []int, took time.Duration) {
	plan := FetchPlan{MinBytes: minBytes, MaxBytes: maxBytes, MaxWait: time.Second, Replica: requests[0].Replica != nil}
	for i, r := range requests {
		plan.Parts = append(plan.Parts, FetchPart{p.key.topic, int32(i), r})
	}
	began := time.Now()
	for _, res := range p.m.Fetch(p.t.Context(), plan) {
		p.must(res.Err)
		sizes = append(sizes, len(contentOf(res.Records)))
	}
	return sizes, time.Since(began)
}

func TestNewHighWatermarkShortensAFollowersPoll(t *testing.T) {
	asLeader(t, []int32{1, 2}, func(t *testing.T, p fixture) {
		p.write(batchOf("a"))
		for known, want := range map[int64]time.Duration{-1: time.Second, 0: highWatermarkDelay, 1: time.Second} {
			r := replicaAt(2, 1)
			r.KnownMark = known
			if _, took := p.poll(1, 1<<20, r); took != want {
				t.Errorf("known high watermark %d: waited %v, want %v", known, took, want)
			}
		}
	})
}

func TestLateRecordsDoNotOverfillAResponse(t *testing.T) {
	asLeader(t, []int32{1}, func(t *testing.T, p fixture) {
		size := len(batchOf("a"))
		p.sibling().write(batchOf("a"))
		written := make(chan struct{})
		time.AfterFunc(time.Millisecond, func() {
			defer close(written)
			p.write(batchOf("b"))
		})
		if got, _ := p.poll(size+1, size+1, readAt(0), readAt(0)); !slices.Equal(got, []int{size, 0}) {
			t.Errorf("got %v bytes, want %d and 0", got, size)
		}
		<-written
	})
}

func TestThrottledPartitionsShareOneQuota(t *testing.T) {
	asLeader(t, []int32{1}, func(t *testing.T, p fixture) {
		size := len(batchOf("a"))
		p.write(batchOf("a"))
		p.sibling().write(batchOf("a"))
		r := replicaAt(2, 0)
		r.MaxBytes = size
		want := func(rate, maxBytes int, wait time.Duration, sizes ...int) {
			t.Helper()
			p.m.quotas.sent.set(int64(rate))
			if got, took := p.poll(1, maxBytes, r, r); !slices.Equal(got, sizes) || took != wait {
				t.Errorf("got %v bytes after %v, want %v after %v", got, took, sizes, wait)
			}
		}
		want(size, 1<<20, 0, size, 0)
		want(size, 1<<20, time.Second, 0, 0) // the quota is used up
		want(size+1, 2*size, 0, size, size)  // a batch may overdraw the quota
		want(size+2, 2*size-1, 0, size, 0)   // but not the response
	}, "leader.replication.throttled.replicas", "*")
}

func TestDiskFailureEndsALongPoll(t *testing.T) {
	asLeader(t, []int32{1}, func(t *testing.T, p fixture) {
		time.AfterFunc(time.Millisecond, func() { p.fail(syscall.EIO) })
		plan := FetchPlan{MinBytes: 1, MaxBytes: 1, MaxWait: time.Second, Parts: []FetchPart{{p.key.topic, 0, readAt(0)}}}
		wantCode(t, p.m.Fetch(t.Context(), plan)[0].Err, protocol.KafkaStorageError)
	})
}
