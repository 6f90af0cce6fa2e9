package load

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"
)

// recent is the window that Figures covers.
const recent = 5 * time.Second

// Config says what to write, and where.
type Config struct {
	Bootstrap  []string
	Topic      string // must exist and contain only this load
	Partitions int
	Rate       int // records a second, over all partitions
}

// Load writes records at a steady rate with acks=all, and reads them back. Run does both;
// the other methods may be called from any goroutine meanwhile.
type Load struct {
	cfg    Config
	client *kgo.Client
	ledger *ledger

	mu     sync.Mutex
	total  int
	latest []ack // acknowledgements within the recent window
	last   []time.Time
	gaps   []time.Duration // longest time without an acknowledgement since Mark
}

type ack struct {
	at   time.Time
	took time.Duration
}

// New returns a load that has not been started.
func New(cfg Config) (*Load, error) {
	client, err := kgo.NewClient(append(clientOptions(cfg.Bootstrap),
		kgo.DefaultProduceTopic(cfg.Topic),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(0),
		kgo.ProduceRequestTimeout(time.Second),
	)...)
	if err != nil {
		return nil, err
	}
	return &Load{
		cfg: cfg, client: client, ledger: newLedger(cfg.Partitions),
		last: make([]time.Time, cfg.Partitions), gaps: make([]time.Duration, cfg.Partitions),
	}, nil
}

// clientOptions returns the options for a client that survives any cluster failure and detects it within a second or two. A
// frozen or isolated node sends nothing, so the client's own timeout adds to the outage.
func clientOptions(bootstrap []string) []kgo.Opt {
	d := newDialer()
	return []kgo.Opt{
		kgo.Dialer(d.dial), kgo.WithHooks(d),
		kgo.SeedBrokers(bootstrap...),
		kgo.AlwaysRetryEOF(), // a killed broker may hang up on the first request
		kgo.MetadataMinAge(50 * time.Millisecond),
		kgo.MetadataMaxAge(time.Second),
		kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }),
		kgo.RequestTimeoutOverhead(time.Second),
	}
}

// Run produces and reads until ctx ends. It returns an error if the records cannot be read because
// of a permanent failure.
func (l *Load) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { l.produce(ctx); return nil })
	g.Go(func() error { return l.ledger.follow(ctx, l.cfg.Bootstrap, l.cfg.Topic) })
	return g.Wait()
}

// produce writes until ctx ends. While the cluster is down, pending records are limited by the client's buffer.
func (l *Load) produce(ctx context.Context) {
	defer l.client.Close()
	tick := time.NewTicker(time.Second / time.Duration(l.cfg.Rate))
	defer tick.Stop()
	for n := int64(0); ; n++ {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		sent := time.Now()
		r := &kgo.Record{Partition: int32(n % int64(l.cfg.Partitions)), Value: strconv.AppendInt([]byte("order "), n, 10)}
		l.client.Produce(ctx, r, func(r *kgo.Record, err error) {
			if err == nil {
				l.ledger.acknowledge(r.Partition, r.Offset, n)
				l.acknowledged(r.Partition, sent, time.Now())
			}
		})
	}
}

// numberOf returns the number that produce gave to a record.
func numberOf(value []byte) (int64, bool) {
	if len(value) < len("order ") {
		return 0, false
	}
	n, err := strconv.ParseInt(string(value[len("order "):]), 10, 64)
	return n, err == nil
}

func (l *Load) acknowledged(partition int32, sent, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.total++
	old := 0
	for old < len(l.latest) && now.Sub(l.latest[old].at) > recent {
		old++
	}
	l.latest = append(l.latest[old:], ack{now, now.Sub(sent)})
	if last := l.last[partition]; !last.IsZero() {
		l.gaps[partition] = max(l.gaps[partition], now.Sub(last))
	}
	l.last[partition] = now
}

// Mark restarts the measurement of the longest gap.
func (l *Load) Mark() {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.gaps)
}

// Since reports whether every partition has acknowledged a record since the given time, and returns the longest time
// without an acknowledgement since Mark.
func (l *Load) Since(moment time.Time) (longest time.Duration, all bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	all = true
	for p, last := range l.last {
		all = all && last.After(moment)
		longest = max(longest, l.gaps[p])
	}
	return longest, all
}

// Figures returns the records per second and the 99th percentile of the latency over the last few seconds, and how
// many records were acknowledged since the start.
func (l *Load) Figures(now time.Time) (perSecond float64, p99 time.Duration, total int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var took []time.Duration
	for _, a := range l.latest {
		if now.Sub(a.at) <= recent {
			took = append(took, a.took)
		}
	}
	if len(took) > 0 {
		slices.Sort(took)
		p99 = took[len(took)*99/100]
	}
	return float64(len(took)) / recent.Seconds(), p99, l.total
}

// Settle waits until everything acknowledged so far has been read back, and returns the violations found so far.
func (l *Load) Settle(ctx context.Context) (Faults, error) { return l.ledger.settle(ctx) }

// Broken returns the violations found so far.
func (l *Load) Broken() Faults { return l.ledger.broken() }

// Open returns how many acknowledged records have not been read back yet.
func (l *Load) Open() int { return l.ledger.open() }
