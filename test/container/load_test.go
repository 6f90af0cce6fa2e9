//go:build integration && linux

package container

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/test/must"
)

// load is a producer that writes numbered records to every partition of a topic.
type load struct {
	t       *testing.T
	reader  client
	stop    chan struct{}
	stopped chan struct{}
	// These two may be read once stopped is closed.
	acknowledged int
	err          error
}

// startLoad creates the topic with c, and writes to it through the chart's service until finish is called.
func startLoad(t *testing.T, w *network, c client) *load {
	t.Helper()
	c.must(t, "topic", "create", "load", "--partitions", "6", "--replicas", "3")
	producer, err := kgo.NewClient(kgo.SeedBrokers(serviceHost+":9092"), kgo.Dialer(w.dial), kgo.DefaultProduceTopic("load"),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.RecordDeliveryTimeout(2*time.Minute)) // the default of Kafka's own client
	must.NoError(t, err)
	l := &load{t: t, reader: c, stop: make(chan struct{}), stopped: make(chan struct{})}
	go func() {
		defer close(l.stopped)
		l.err = l.write(t.Context(), producer)
	}()
	t.Cleanup(func() {
		producer.Close()
		<-l.stopped
	})
	return l
}

func (l *load) write(ctx context.Context, producer *kgo.Client) error {
	pace := time.NewTicker(50 * time.Millisecond)
	defer pace.Stop()
	for {
		var batch []*kgo.Record
		for i := range 12 {
			batch = append(batch, kgo.StringRecord(strconv.Itoa(l.acknowledged+i)))
		}
		if err := producer.ProduceSync(ctx, batch...).FirstErr(); err != nil {
			return err
		}
		l.acknowledged += len(batch)
		select {
		case <-l.stop:
			return nil
		case <-pace.C:
		}
	}
}

// finish expects that no write has failed, and that the topic has every record once.
func (l *load) finish() {
	t := l.t
	t.Helper()
	close(l.stop)
	<-l.stopped
	must.NoError(t, l.err)
	var got []int
	for text := range strings.FieldsSeq(l.reader.must(t, "consume", "load", "-o", "start", "-e")) {
		n, err := strconv.Atoi(text)
		must.NoError(t, err)
		got = append(got, n)
	}
	slices.Sort(got)
	for want, n := range got {
		if n != want {
			t.Fatalf("the load's topic has the record %d in place of %d", n, want)
		}
	}
	if len(got) != l.acknowledged {
		t.Fatalf("the load's topic has %d records of %d", len(got), l.acknowledged)
	}
	t.Logf("the load has written %d records", l.acknowledged)
}
