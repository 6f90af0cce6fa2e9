package quota

import (
	"math"
	"slices"
	"strconv"
	"testing"
	"time"
)

var start = time.Unix(1e9, 0)

func megabyte(user string) Limit { return Limit{Produce, 1e6, Entity{User: Named(user)}} }

func TestPrecedence(t *testing.T) {
	u, c := Named("alice"), Named("app")
	both, user, client := Entity{u, c}, Entity{User: u}, Entity{ClientID: c}
	order := []struct{ set, shared Entity }{
		{both, both},
		{Entity{u, Default}, both},
		{user, user},
		{Entity{Default, c}, both},
		{Entity{Default, Default}, both},
		{Entity{User: Default}, user},
		{client, client},
		{Entity{ClientID: Default}, client},
	}
	table := Table{}
	for i, e := range slices.Backward(order) {
		table[e.set] = Rates{Fetch: float64(i + 1)}
		if got, _ := table.Limit(Fetch, "alice", "app"); got != (Limit{Fetch, float64(i + 1), e.shared}) {
			t.Errorf("%s: got limit %+v, want rate %d shared by %s", e.set, got, i+1, e.shared)
		}
	}
	if got, ok := table.Limit(Produce, "alice", "app"); ok {
		t.Errorf("got produce limit %+v from a fetch quota, want none", got)
	}
}

func TestBusyConnectionsGetEqualShares(t *testing.T) {
	const seconds = 900
	for _, sizes := range [][]float64{
		{2e3}, {5e6}, {2e7}, {1e4, 1e6}, {1e4, 5e6}, {5e3, 16e3, 1e5, 1e6}, slices.Repeat([]float64{1e5}, 50), slices.Repeat([]float64{1e6}, 20),
	} {
		l, next, sent := NewLimiter(), make([]time.Duration, len(sizes)), make([]float64, len(sizes))
		for at := time.Duration(0); at < seconds*time.Second; at = slices.Min(next) {
			c := slices.Index(next, at)
			sent[c] += sizes[c]
			next[c] += max(l.ChargeInSteps(start.Add(at), megabyte("a"), uint64(c), sizes[c], 5*time.Second, 30*time.Second), 100*time.Microsecond)
		}
		for c := range sent {
			if share := sent[c] * float64(len(sizes)) / (seconds * 1e6); math.Abs(share-1) > 0.05 {
				t.Errorf("request sizes %v: connection %d got %.2f of its share, want 1 ± 0.05", sizes, c, share)
			}
		}
	}
}

func TestCharge(t *testing.T) {
	l, raised := NewLimiter(), megabyte("a")
	raised.Rate *= 10
	for _, step := range []struct {
		name   string
		at     time.Duration
		limit  Limit
		amount float64
		want   time.Duration
	}{
		{"within the burst", 0, megabyte("a"), 1e6, 0},
		{"idle time saves only the burst", 5 * time.Second, megabyte("a"), 31e6, 30 * time.Second},
		{"another user", 5 * time.Second, megabyte("b"), 1e6, 0},
		{"debts survive a sweep", 25 * time.Second, megabyte("a"), 0, 10 * time.Second},
		{"a raised quota pays faster", 25 * time.Second, raised, 0, time.Second},
		{"a lowered quota revives no debt", 26 * time.Second, megabyte("a"), 0, 0},
		{"a new debt", 26 * time.Second, megabyte("a"), 50e6, 50 * time.Second},
		{"a sweep does not pay at the old rate", 36 * time.Second, raised, 0, 0},
		{"a tiny rate", time.Minute, Limit{Kind: Mutation, Rate: 1e-300}, 1, maxPause},
	} {
		if got := l.Charge(start.Add(step.at), step.limit, 1, step.amount); got.Round(time.Millisecond) != step.want {
			t.Errorf("%s: got pause %v, want %v", step.name, got, step.want)
		}
	}
}

func TestChargeInSteps(t *testing.T) {
	for name, tt := range map[string]struct{ megabytes, seconds []float64 }{
		"one large request is paid in steps":        {[]float64{14, 1, 1, 1}, []float64{5, 5, 5, 1}},
		"a second large request needs a long pause": {[]float64{11, 10, 1}, []float64{5, 15, 1}},
		"pauses and debts are bounded":              {[]float64{1000, 1000, 0, 0, 0, 0, 0, 0, 0}, []float64{5, 30, 5, 5, 5, 5, 5, 5, 0}},
	} {
		l, now := NewLimiter(), start
		var got []float64
		for _, size := range tt.megabytes {
			pause := l.ChargeInSteps(now, megabyte("a"), 1, size*1e6, 5*time.Second, 30*time.Second)
			now, got = now.Add(pause), append(got, pause.Seconds())
		}
		if !slices.Equal(got, tt.seconds) {
			t.Errorf("%s: got pauses of %v s, want %v", name, got, tt.seconds)
		}
	}
}

func TestMemoryIsBounded(t *testing.T) {
	l := NewLimiter()
	for conn := range uint64(2 * maxDebts) {
		l.Charge(start, megabyte("a"), conn, 1e6)
	}
	if b := l.bucket(start, megabyte("a")); len(b.debts) != maxDebts || b.balance() != (1-2*maxDebts)*1e6 {
		t.Errorf("got %d debts and balance %v, want %d and %v", len(b.debts), b.balance(), maxDebts, (1-2*maxDebts)*1e6)
	}
	for i := range maxBuckets + 10 {
		l.Charge(start, megabyte(strconv.Itoa(i)), 1, 1)
	}
	peak := len(l.buckets)
	l.sweep(start.Add(time.Hour))
	if peak != maxBuckets+1 || len(l.buckets) != 0 {
		t.Errorf("got %d buckets before the sweep and %d after, want %d and 0", peak, len(l.buckets), maxBuckets+1)
	}
}
