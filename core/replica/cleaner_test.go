package replica

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/metadata"
	"github.com/quorate/quorate/protocol/record"
)

// latest returns the last value of every key on a replica, and how many records it has.
func latest(t *testing.T, p *Partition) (values map[string]string, records int) {
	t.Helper()
	b, err := bytesOf(p, p.log.End())
	if err != nil {
		t.Fatal(err)
	}
	values = map[string]string{}
	for batch := range record.Split(b) {
		for r, err := range batch.Records(record.DefaultDecompressLimits()) {
			if err != nil {
				t.Fatal(err)
			}
			values[string(r.Key)] = string(r.Value)
			records++
		}
	}
	return values, records
}

// Every broker compacts its replicas; one that was away copies a log with gaps, joins
// the ISR, and leads.
func TestCompactedLogIsReplicated(t *testing.T) {
	c := testCluster(t, 3, func(cfg *Config) { cfg.CleanerBackoff = 5 * time.Millisecond })
	topic := c.topic("state", 1, []int32{1, 2, 3}, "cleanup.policy", "compact", "segment.bytes", "400", "min.cleanable.dirty.ratio", "0.01")
	c.isolate(3, true)
	leader := c.on(1, topic)
	c.mustAppendLocal(leader, keyed("key0", "first")) // makes broker 3 lag
	c.awaitISR(topic, 1, 2)
	want := map[string]string{}
	put := func(p *Partition, i int) {
		t.Helper()
		key, value := fmt.Sprint("key", i%7), fmt.Sprint("value", i)
		a, err := p.Append(keyed(key, value), AcksAll, AppendOptions{})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := p.AwaitAcks(ctx, a, AcksAll); err != nil {
			t.Fatal(err)
		}
		want[key] = value
	}
	for i := range 120 {
		put(leader, i)
	}
	for _, id := range []int32{1, 2} {
		c.await(fmt.Sprintf("broker %d has compacted its log", id), func() bool {
			_, records := latest(t, c.on(id, topic))
			return records < 30
		})
	}
	c.isolate(3, false)
	c.awaitISR(topic, 1, 2, 3)
	c.elect(topic, 3)
	for i := range 30 {
		put(c.on(3, topic), 1000+i)
	}
	for id := range c.nodes {
		c.await(fmt.Sprintf("broker %d has everything", id), func() bool { return c.on(id, topic).log.End() == 151 })
		if got, _ := latest(t, c.on(id, topic)); !maps.Equal(got, want) {
			t.Errorf("broker %d has %v, want %v", id, got, want)
		}
		if p := c.on(id, topic); p.compactor.uncleanable.Load() {
			t.Errorf("broker %d has set its log aside", id)
		}
	}
}

// The cleaner skips a log that it cannot compact, and the log keeps serving.
func TestUncleanableLogIsSetAside(t *testing.T) {
	c := testCluster(t, 1, nil)
	topic := c.topic("state", 1, []int32{1}, "cleanup.policy", "compact")
	p := c.on(1, topic)
	for _, full := range []error{syscall.ENOSPC, syscall.EDQUOT} {
		if p.compactor.cleanFailed(full); p.compactor.uncleanable.Load() {
			t.Fatalf("set aside after %v, want a retry", full)
		}
	}
	p.compactor.cleanFailed(errors.New("unreadable batch"))
	if due, _ := p.m.dirtyLogs(); !p.compactor.uncleanable.Load() || len(due) > 0 {
		t.Errorf("set aside: %v, due: %d", p.compactor.uncleanable.Load(), len(due))
	}
	if _, err := p.Append(keyed("a", "b"), AcksLeader, AppendOptions{}); err != nil {
		t.Errorf("append: %v", err)
	}
}

func TestThrottle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := throttle{perSecond: 1 << 20}
		began := time.Now()
		for range 4 {
			if err := l.wait(t.Context(), 16<<10); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(began); took != time.Second/16 {
			t.Errorf("64 KiB at 1 MiB/s took %s", took)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if err := l.wait(ctx, 1<<30); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want context.Canceled", err)
		}
	})
}

// Dynamic settings take effect immediately, and so does deleting them.
func TestCleanerSettings(t *testing.T) {
	c := testCluster(t, 1, func(cfg *Config) { cfg.CleanerBackoff = time.Hour })
	topic := c.topic("state", 1, []int32{1}, "cleanup.policy", "compact", "segment.bytes", "400", "min.cleanable.dirty.ratio", "0.01")
	p := c.on(1, topic)
	for i := range 50 {
		c.mustAppendLocal(p, keyed("key", fmt.Sprint(i)))
	}
	set := func(broker, name string, value *string) {
		c.commit(metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.BrokerResource, Name: broker}, Name: name, Value: value})
	}
	set("1", "log.cleaner.threads", new("3"))
	set("", "log.cleaner.io.max.bytes.per.second", new("1000000.0"))
	set("", "log.cleaner.backoff.ms", new("5"))
	if got, want := *p.m.cleaner.settings.Load(), (cleanerSettings{3, p.m.cfg.CleanerBufferBytes, 1e6, 5 * time.Millisecond}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	c.await("the log is compacted", func() bool {
		_, records := latest(t, p)
		return records < 50
	})
	set("", "log.cleaner.backoff.ms", nil)
	if got := p.m.cleaner.settings.Load().backoff; got != time.Hour {
		t.Errorf("back-off %s, want the static value", got)
	}
}

func TestInterruptedCompactionIsRepeated(t *testing.T) {
	asLeader(t, []int32{1}, func(t *testing.T, p fixture) {
		large := strings.Repeat("x", 1<<20) // the cleaner checks its context only between chunks
		p.write(keyed("k", large), keyed("k", "2"), keyed("k", "3"))
		stopped, stop := context.WithCancel(t.Context())
		stop()
		if p.compactor.clean(stopped) || !p.m.cleanRound(t.Context()) {
			t.Error("want progress from the second attempt only")
		}
		wantMetric(t, "removed records", p.m.metrics.cleaner.removed, 1)
		if p.sibling().compactor.clean(t.Context()) {
			t.Error("compacting an empty log counts as progress")
		}
	}, "cleanup.policy", "compact", "segment.bytes", "100")
}

func TestCleanerThreadsShareTheBuffer(t *testing.T) {
	asLeader(t, []int32{1}, func(t *testing.T, p fixture) {
		p.m.cleaner.configure(cleanerSettings{threads: 4, bufferBytes: 4000})
		if got := p.compactor.cleanPolicy(&settings{}).MapBytes; got != 1000 {
			t.Errorf("a thread has %d bytes, want 1000", got)
		}
	})
}

func TestRateOfZeroIsUnlimited(t *testing.T) {
	var l throttle
	if err := l.wait(t.Context(), 1<<30); err != nil || !l.next.IsZero() {
		t.Errorf("got %v and a debt until %v, want neither", err, l.next)
	}
}

func TestCleanerRestartsOnlyWhenItsSettingsChange(t *testing.T) {
	c := newCleaner()
	for n, step := range []struct {
		settings cleanerSettings
		signals  int
	}{{cleanerSettings{bytesPerSecond: 1}, 0}, {cleanerSettings{bytesPerSecond: 1}, 0}, {cleanerSettings{bytesPerSecond: 2}, 1}} {
		c.configure(step.settings)
		if got := len(c.changed); got != step.signals {
			t.Errorf("step %d: got %d restart signals, want %d", n, got, step.signals)
		}
	}
}
