//go:build integration && linux

package cluster

import (
	"cmp"
	"context"
	cryptorand "crypto/rand"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/test/cluster/audit"
	"github.com/quorate/quorate/test/must"
)

const tableTopic = "table"

// table overwrites and deletes the keys of a compacted topic. Most keys change rarely, so that a later value does not
// hide a lost one.
type table struct {
	rounds   atomic.Int64
	stopping atomic.Bool
	done     chan struct{} // the fields below may be read once it is closed
	want     audit.Table
	written  int
	err      error
}

func (a application) startTable(t *testing.T, seed uint64) *table {
	client, err := lab.ClientWith(a.login(), a.bootstrap...)
	must.NoError(t, err)
	tb := &table{done: make(chan struct{}), want: audit.Table{}}
	keys := rand.NewZipf(rand.New(rand.NewPCG(seed, 0)), 1.5, 1, 1000)
	go func() {
		defer close(tb.done)
		defer client.Close()
		for tb.err == nil && !tb.stopping.Load() {
			tb.err = client.ProduceSync(t.Context(), tb.changes(keys)...).FirstErr()
			tb.rounds.Add(1)
			sleep.For(t.Context(), a.pace)
		}
	}()
	return tb
}

// changes returns the records of one round.
func (tb *table) changes(keys *rand.Zipf) (records []*kgo.Record) {
	for range 20 {
		key := fmt.Sprint("key ", keys.Uint64())
		r := &kgo.Record{Topic: tableTopic, Key: []byte(key)}
		tb.written++
		if tb.written%7 == 0 {
			delete(tb.want, key)
		} else {
			r.Value = fmt.Append(nil, tb.written, " ", cryptorand.Text(), cryptorand.Text(), cryptorand.Text(), cryptorand.Text())
			tb.want[key] = string(r.Value)
		}
		records = append(records, r)
	}
	return records
}

func (tb *table) awaitProgress(ctx context.Context) (failed error) {
	before := tb.rounds.Load()
	err := lab.Await(ctx, "a write to "+tableTopic, func(context.Context) (bool, string) {
		select {
		case <-tb.done:
			failed = fmt.Errorf("write to %s: %w", tableTopic, tb.err)
		default:
		}
		return failed != nil || tb.rounds.Load() > before, "none"
	})
	return cmp.Or(failed, err)
}

// stop waits for the round in flight.
func (tb *table) stop(ctx context.Context) error {
	tb.stopping.Store(true)
	select {
	case <-tb.done:
		return tb.err
	case <-ctx.Done():
		return fmt.Errorf("stop writing to %s: %w", tableTopic, ctx.Err())
	}
}
