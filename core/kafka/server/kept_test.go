package server

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/test/must"
)

// take reserves memory as an arriving request does.
func (k *kept) take(ctx context.Context, s *share, n int64) error {
	if ok, err := k.try(s, n); ok || err != nil {
		return err
	}
	return k.wait(ctx, s, n)
}

func wantFree(t *testing.T, k *kept, want int64) {
	t.Helper()
	if k.free != want {
		t.Errorf("%d bytes are free, want %d", k.free, want)
	}
}

// Two requests that hold the whole budget and need more do not deadlock: one overdraws it, and the
// other continues once the first is done.
func TestKeptDoesNotDeadlock(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := newKept(100_000)
		var a, b, late share
		for _, s := range []*share{&a, &b} {
			if err := k.take(t.Context(), s, 50_000); err != nil {
				t.Fatal(err)
			}
		}
		if err := k.take(t.Context(), &a, 30_000); err != nil {
			t.Fatal(err)
		}
		wantFree(t, k, -30_000)
		for s, n := range map[*share]int64{&late: 50_000, &b: 30_000} {
			go func() {
				if err := k.wait(t.Context(), s, n); err != nil {
					t.Error(err)
				}
			}()
		}
		synctest.Wait()
		if b.held != 50_000 || late.held != 0 {
			t.Errorf("b has %d bytes and late %d: a request did not wait", b.held, late.held)
		}
		k.give(&a)
		synctest.Wait()
		if b.held != 80_000 || late.held != 50_000 {
			t.Errorf("b has %d bytes and late %d: a request is still waiting", b.held, late.held)
		}
		k.give(&b)
		k.give(&late)
		wantFree(t, k, 100_000)
	})
}

func TestKeptGivesUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := newKept(100_000)
		var a, b, c share
		if err := errors.Join(k.take(t.Context(), &a, 90_000), k.take(t.Context(), &b, 20_000)); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := k.take(ctx, &c, 5000); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want context.DeadlineExceeded", err)
		}
		k.give(&c) // as a closing connection does
		k.give(&a)
		k.give(&b)
		wantFree(t, k, 100_000)
	})
}

func TestKeptLimits(t *testing.T) {
	t.Parallel()
	k := newKept(100)
	var small, wide share
	if err := k.take(t.Context(), &small, keptFree); err != nil || small.held != 0 {
		t.Errorf("small request: got %d bytes held, %v; want 0, nil", small.held, err)
	}
	if err := k.take(t.Context(), &wide, minKeptLimit); err != nil {
		t.Errorf("wide request with a small budget: %v", err)
	}
	if err := k.take(t.Context(), &wide, 1); !errors.Is(err, errTooWide) {
		t.Errorf("got %v, want errTooWide", err)
	}
	var next share
	if err := errors.Join(k.expect(&next, minKeptLimit), k.take(t.Context(), &next, 1)); err != nil {
		t.Errorf("the per-request maximum: %v", err)
	}
	if err := k.expect(&next, minKeptLimit); !errors.Is(err, errTooWide) {
		t.Errorf("one byte over the limit: got %v, want errTooWide", err)
	}
}

// Every request gets its memory, in pieces of any size, and usage never exceeds the budget plus the
// limit of one request.
func TestKeptIsBounded(t *testing.T) {
	t.Parallel()
	k := newKept(3 << 20)
	var wg sync.WaitGroup
	for seed := range uint64(50) {
		wg.Go(func() {
			random := rand.New(rand.NewPCG(seed, 1))
			for range 200 {
				var s share
				for range random.IntN(20) {
					if err := k.take(t.Context(), &s, random.Int64N(k.most/20)); err != nil {
						t.Errorf("request of %d bytes: %v", s.asked, err)
					}
					k.mu.Lock()
					if k.free < -k.most {
						t.Errorf("the budget is overdrawn by %d bytes, more than one request's limit", -k.free)
					}
					k.mu.Unlock()
				}
				k.give(&s)
			}
		})
	}
	wg.Wait()
	wantFree(t, k, k.size)
}

// wideHandler reserves memory for every partition and answers once it is released.
type wideHandler struct {
	each   int
	answer chan struct{} // closed to release the answers
	begun  chan struct{}
}

func (*wideHandler) Versions(_ Kind, key int16) (int16, int16, bool) { return 3, 12, key == 0 }

func (h *wideHandler) Begin(_ context.Context, _ *Session, r *Request) Answer {
	for {
		if _, err := r.Produce.Next(); err != nil || r.Produce.Keep(h.each) != nil {
			break
		}
	}
	h.begun <- struct{}{}
	return func(ctx context.Context) (protocol.Response, error) {
		select {
		case <-h.answer:
			return kmsg.NewPtrProduceResponse(), nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// Requests that await acknowledgements apply backpressure once the per-partition budget is used up.
// All are eventually answered.
func TestPartitionsPushBack(t *testing.T) {
	t.Parallel()
	const connections, times, partitions = 20, 8, 1000
	h := &wideHandler{each: 1 << 10, answer: make(chan struct{}), begun: make(chan struct{}, connections*times)}
	s := runServer(t, h, 64<<20) // 4 MiB for partitions
	wg := produceFrom(t, s, connections, times, request(1, produceOf(make([]int, partitions)...), 9))
	k := s.memory[Client].kept
	<-h.begun // the one request that may overdraw
	waiting := func() int {
		k.mu.Lock()
		defer k.mu.Unlock()
		return len(k.waiting)
	}
	must.Eventually(t, "all connections waiting", func() bool { return waiting() == connections })
	if more := len(h.begun); more > 4 {
		t.Errorf("%d requests of 1 MB were read, want at most 4 plus one that overdraws", more+1)
	}
	close(h.answer)
	wg.Wait()
	wantAllMemory(t, s.memory[Client])
}

// A request with too many partitions ends its connection.
func TestTooManyPartitions(t *testing.T) {
	t.Parallel()
	h := &wideHandler{each: 1 << 10, begun: make(chan struct{}, 1)}
	s := runServer(t, h, 64<<20)
	c := (&harness{Server: s}).dial(t, "clients")
	c.send(request(1, produceOf(make([]int, 5000)...), 9))
	c.wantClosed()
	must.Eventually(t, "memory released", func() bool {
		k := s.memory[Client].kept
		k.mu.Lock()
		defer k.mu.Unlock()
		return k.free == k.size
	})
}
