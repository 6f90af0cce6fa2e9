package benchload

import (
	"context"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	hdr "github.com/HdrHistogram/hdrhistogram-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

// ProduceConfig is a produce workload.
type ProduceConfig struct {
	Topic       Topic
	RecordBytes int // size of each value
	// Rate is the open-loop rate in records per second; 0 means as fast as the server accepts them.
	Rate float64
	// Records and Duration each end the run unless 0. At least one must be set.
	Records  int64
	Duration time.Duration
	// Warmup is the first part of Duration. It is not measured.
	Warmup time.Duration
	// Acks is -1 for all in-sync replicas, 1 for the leader, 0 for no acknowledgement.
	Acks int16
	// Connections to each broker, and requests in flight on each of them.
	Connections, InFlight int
	// BatchBytes and RequestBytes bound the values of a batch and of a request. In the closed loop
	// batches and requests are filled to these sizes. One record always fits.
	BatchBytes, RequestBytes int
	Compression              string // none, gzip, snappy, lz4, zstd
	// Keys is the number of distinct keys. If it is 0, records have no key and go to the
	// partitions in turn. KeyDistribution is Uniform, Zipf or Sequential.
	Keys            int64
	KeyDistribution string
	// Timeout is how long after its intended time a record may be retried.
	Timeout time.Duration
	// ServerPIDs are the processes whose CPU usage is measured.
	ServerPIDs []int
	// Client creates a client. It is called once per connection.
	Client func(...kgo.Opt) (*kgo.Client, error)
	// Progress, if not nil, is called every ProgressEvery.
	Progress      func(Progress)
	ProgressEvery time.Duration
}

// Progress covers the interval since the previous report.
type Progress struct {
	What           string // "sent" or "read"
	Records, Bytes int64
	For            time.Duration
	Latency        Latency
}

// maxBacklog bounds the records that are due but not yet sent.
const maxBacklog = 10_000_000

// producer holds the state of one produce run.
type producer struct {
	ProduceConfig
	top     *topology
	clients []*kgo.Client
	keys    *keys
	plan    schedule
	from    time.Time // start of the measured period
	until   time.Time // end of the measured period, or zero if not known in advance
	backlog *backlog  // nil in the closed loop without keys
	full    []byte    // the batch that is sent repeatedly in that case
	next    []atomic.Int64
	issued  atomic.Int64
	ended   chan struct{} // closed when no more records are to be started
	endOnce sync.Once
	// runID, if not 0, prefixes every value. observe is called with the numbers of acknowledged records.
	runID   uint64
	observe func(indexes []int64)

	failed  failures
	lost    atomic.Int64
	acked   atomic.Int64 // during the measured period
	lastAck atomic.Int64 // nanoseconds since epoch
	retried atomic.Int64

	mu     sync.Mutex
	total  *hdr.Histogram
	recent *hdr.Histogram // since the last progress report
}

// perBatch and perRequest return the number of records in a batch and in a request.
func (c ProduceConfig) perBatch() int { return max(1, c.BatchBytes/(c.RecordBytes+recordOverhead)) }

func (c ProduceConfig) perRequest() int {
	return max(1, c.RequestBytes/(c.RecordBytes+recordOverhead))
}

// Produce runs a workload. Lost records are reported in the result, not as an error.
func Produce(ctx context.Context, c ProduceConfig) (*ProduceResult, error) {
	p, err := newProducer(ctx, c)
	if err != nil {
		return nil, err
	}
	defer p.close()
	return p.run(ctx)
}

func newProducer(ctx context.Context, c ProduceConfig) (*producer, error) {
	p := &producer{ProduceConfig: c, ended: make(chan struct{}), total: newHistogram(), recent: newHistogram()}
	for range c.Connections {
		client, err := c.Client(kgo.RequiredAcks(acksOf(c.Acks)), kgo.DisableIdempotentWrite())
		if err != nil {
			p.close()
			return nil, err
		}
		p.clients = append(p.clients, client)
	}
	if c.Keys > 0 {
		p.keys = newKeys(c.Keys, c.KeyDistribution)
	}
	var err error
	p.top, err = prepare(ctx, p.clients[0], c.Topic, c.Timeout)
	for _, client := range p.clients {
		if err == nil {
			err = client.Ping(ctx) // so that the client learns the broker ids
		}
	}
	if err != nil {
		p.close()
		return nil, err
	}
	return p, nil
}

func acksOf(acks int16) kgo.Acks {
	return map[int16]kgo.Acks{-1: kgo.AllISRAcks(), 1: kgo.LeaderAck(), 0: kgo.NoAck()}[acks]
}

func (p *producer) close() {
	for _, client := range p.clients {
		client.Close()
	}
}

// run runs the workload to its end, or until ctx ends, and reports the results so far.
func (p *producer) run(ctx context.Context) (*ProduceResult, error) {
	workers, err := p.workers()
	if err != nil {
		return nil, err
	}
	p.begin()
	return p.execute(ctx, workers)
}

// execute is the part of run that follows begin.
func (p *producer) execute(ctx context.Context, workers []*worker) (*ProduceResult, error) {
	// Records in flight are completed, however the run ends.
	sending := context.WithoutCancel(ctx)
	var wg sync.WaitGroup
	for _, w := range workers {
		wg.Go(func() { w.run(sending) })
	}
	feeding, stop := context.WithCancel(ctx)
	defer stop()
	var fed sync.WaitGroup
	fed.Go(func() { p.feed(feeding) })
	done := make(chan struct{})
	go func() {
		wg.Wait()
		close(done)
	}()
	var m measurement
	fellBack, err := p.Topic.watchReplication(ctx, p.clients[0], func() (err error) {
		m, err = p.watch(ctx, done, stop)
		return err
	})
	fed.Wait()
	<-done
	if err != nil {
		return nil, err
	}
	return p.result(m, fellBack)
}

// begin sets the run's schedule and measured period.
func (p *producer) begin() {
	start := time.Now()
	p.plan = schedule{start: start, rate: p.Rate, count: math.MaxInt64 / 2} // leave headroom for additions
	if p.Records > 0 {
		p.plan.count = p.Records
	}
	p.from = start.Add(p.Warmup)
	if p.Duration > 0 {
		p.until = start.Add(p.Duration)
	}
	if p.Duration > 0 && p.Rate > 0 {
		p.plan.count = min(p.plan.count, int64(p.Duration.Seconds()*p.Rate))
	}
}

// workers creates the senders and their source of records.
func (p *producer) workers() ([]*worker, error) {
	if p.Rate > 0 || p.Keys > 0 {
		limit := int64(maxBacklog)
		if p.Rate == 0 {
			limit = int64(4 * p.perRequest() * p.Connections * p.InFlight)
		}
		p.backlog = newBacklog(*p.top.leaders.Load(), p.top.brokers, limit)
		p.top.onMove = p.backlog.rehome
	}
	p.next = make([]atomic.Int64, len(p.top.brokers))
	payload := newPayload(p.RecordBytes)
	var all []*worker
	for _, client := range p.clients {
		for i, broker := range p.top.brokers {
			for range p.InFlight {
				b, err := newBatcher(p.ProduceConfig, payload, p.keys, p.runID)
				if err != nil {
					return nil, err
				}
				all = append(all, &worker{p: p, client: client, broker: broker, cursor: &p.next[i], batcher: b})
			}
		}
	}
	if p.backlog == nil {
		indexes := make([]int64, p.perBatch())
		for i := range indexes {
			indexes[i] = int64(i)
		}
		p.full = append([]byte(nil), all[0].batcher.build(indexes)...)
	}
	return all, nil
}

// feed hands records to the workers when they are due.
func (p *producer) feed(ctx context.Context) {
	if p.backlog == nil {
		return
	}
	defer p.backlog.close()
	if p.Rate == 0 {
		p.feedAll(ctx)
		return
	}
	p.plan.run(ctx, func(from, to int64) {
		if dropped := p.backlog.push(from, to, p.partitionOf()); dropped > 0 {
			p.lost.Add(dropped)
			p.failed.add(fmt.Errorf("more than %d records are waiting to be sent", int64(maxBacklog)), dropped)
		}
	})
}

// feedAll hands over records as fast as they are taken.
func (p *producer) feedAll(ctx context.Context) {
	stop := context.AfterFunc(ctx, p.backlog.close) // wakes a feeder that is waiting for room
	defer stop()
	partition, step := p.partitionOf(), int64(p.perRequest())
	for next := int64(0); next < p.plan.count && ctx.Err() == nil; {
		p.backlog.awaitRoom(ctx)
		to := min(p.plan.count, next+step)
		next = to - p.backlog.push(next, to, partition)
	}
}

// partitionOf returns a function that maps a record to its partition. It is not for concurrent use.
func (p *producer) partitionOf() func(int64) int32 {
	n := int64(p.top.partitions())
	if p.keys == nil {
		return func(i int64) int32 { return int32(i % n) }
	}
	var key []byte
	return func(i int64) int32 {
		key = p.keys.append(key[:0], i)
		return p.keys.partition(key, int(n))
	}
}

// measurement holds the readings at the start and end of the measured period.
type measurement struct {
	begun, ended       usages
	ownBegun, ownEnded time.Duration
	beganTime, endTime time.Time // the first is zero if the run ended early
	acked              int64
}

// watch reads the clocks at the start and end of the measured period, reports progress, and ends the run when its time
// is up.
func (p *producer) watch(ctx context.Context, done <-chan struct{}, stop func()) (m measurement, err error) {
	progress := time.NewTicker(max(p.ProgressEvery, time.Millisecond))
	defer progress.Stop()
	warm := time.NewTimer(time.Until(p.from))
	defer warm.Stop()
	var up <-chan time.Time
	if !p.until.IsZero() {
		timer := time.NewTimer(time.Until(p.until))
		defer timer.Stop()
		up = timer.C
	}
	interrupted := ctx.Done()
	var lastRecords int64
	lastTime := time.Now()
	end := func() {
		p.end()
		stop()
	}
	defer end()
	for {
		select {
		case <-warm.C:
			m.beganTime, m.ownBegun = time.Now(), ownCPU()
			if m.begun, err = usageAtStart(p.ServerPIDs); err != nil {
				return m, err
			}
		case <-up:
			if p.Rate > 0 {
				continue // the schedule ends on its own, and records due by then are measured
			}
			end()
			err = p.finish(&m) // records in flight are not measured
			<-done
			return m, err
		case <-interrupted:
			interrupted = nil
			end()
		case <-progress.C:
			lastRecords, lastTime = p.reportProgress(lastRecords, lastTime)
		case <-done:
			return m, p.finish(&m)
		}
	}
}

// end stops new records from being started.
func (p *producer) end() { p.endOnce.Do(func() { close(p.ended) }) }

// finish reads the clocks at the end of the measured period.
func (p *producer) finish(m *measurement) (err error) {
	m.endTime, m.ownEnded, m.acked = time.Now(), ownCPU(), p.acked.Load()
	m.ended, err = usageOf(p.ServerPIDs)
	if m.beganTime.IsZero() {
		m.begun, m.ownBegun = m.ended, m.ownEnded
	}
	return err
}

func (p *producer) reportProgress(last int64, at time.Time) (int64, time.Time) {
	if p.Progress == nil || p.ProgressEvery == 0 {
		return last, at
	}
	now, records := time.Now(), p.issued.Load()
	p.mu.Lock()
	l, err := latencyOf(p.recent)
	p.recent.Reset()
	p.mu.Unlock()
	if err == nil { // otherwise the error is reported at the end
		p.Progress(Progress{What: "sent", Records: records - last, Bytes: (records - last) * int64(p.RecordBytes), For: now.Sub(at), Latency: l})
	}
	return records, now
}
