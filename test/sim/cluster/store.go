package cluster

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"strings"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/core/storage/objectstore"
)

// spell is how long the store keeps one mood towards a broker.
const spell = 700 * time.Millisecond

// mood is how the store treats a request.
type mood int

const (
	storeWorks mood = iota
	storeIsSlow
	storeFails
	storeLosesAnswers // it does the work, perhaps a little later, but reports a failure
	storeDamagesBytes // on their way to the broker
	storeHangs
)

var errStore = errors.New("503 Service Unavailable")

// objectStore is the bucket of a run.
type objectStore struct {
	objectstore.Memory
	c      *cluster
	mended atomic.Bool // its moods are over
	down   atomic.Bool // it hangs or fails for all brokers
}

// storeClient is one process's connection to the store.
type storeClient struct {
	s *objectStore
	p *process
}

// store returns nil in runs without tiered topics.
func (p *process) store() objectstore.Store {
	if p.m.c.tiers == nil {
		return nil
	}
	return storeClient{&p.m.c.tiers.store, p}
}

func (c storeClient) mood() mood {
	moods := c.s.c.plan.tiers.moods
	switch {
	case c.s.down.Load():
		return c.s.c.plan.tiers.outage
	case c.s.mended.Load():
		return storeWorks
	}
	return moods[c.s.c.seed.draw(spell, c.p.m.host, len(moods))%uint64(len(moods))]
}

// travel takes a request to the store. After an error, the request has no effect.
func (c storeClient) travel(ctx context.Context) (mood, error) {
	for c.mood() == storeHangs && ctx.Err() == nil {
		sleep.For(ctx, spell/2)
	}
	m, latency := c.mood(), 20*time.Millisecond
	if m == storeIsSlow {
		latency = 1500 * time.Millisecond
	}
	sleep.For(ctx, c.s.c.seed.latency(latency, c.p.m.host))
	if m == storeFails {
		return m, errStore
	}
	return m, cmp.Or(ctx.Err(), c.p.alive.Err())
}

func (m mood) answer(err error) error {
	if m == storeLosesAnswers {
		return errStore
	}
	return err
}

func isChunk(name string) bool { return strings.HasSuffix(name, ".chunk") }

func (c storeClient) Put(ctx context.Context, name string, body io.Reader) error {
	m, err := c.travel(ctx)
	if err != nil {
		return err
	}
	data, err := io.ReadAll(body)
	if err != nil {
		return err
	}
	if isChunk(name) {
		c.s.c.tiers.uploading(c.p.m, name)
	}
	put := func() error { return c.s.Put(context.WithoutCancel(ctx), name, bytes.NewReader(data)) }
	if m == storeLosesAnswers {
		time.AfterFunc(c.s.c.seed.latency(50*time.Millisecond, len(data)), func() { _ = put() }) // the broker has its error already
		return errStore
	}
	if err := put(); err != nil {
		return err
	}
	_, err = c.travel(ctx)
	return err
}

func (c storeClient) ReadAt(ctx context.Context, name string, p []byte, offset int64) error {
	m, err := c.travel(ctx)
	if err == nil {
		err = c.s.ReadAt(ctx, name, p, offset)
	}
	if bit := c.s.c.seed.draw(time.Microsecond, len(p)); m == storeDamagesBytes && len(p) > 0 && bit>>60 < 8 {
		p[bit/8%uint64(len(p))] ^= 1 << (bit % 8)
	}
	if strings.HasPrefix(name, objectstore.MarkFolder) { // this read precedes each upload, which would never get to lose its answer
		return err
	}
	return m.answer(err)
}

// List returns the newest names first, because a store promises no order. A lost answer cuts the list short.
func (c storeClient) List(ctx context.Context, folder string) iter.Seq2[objectstore.Object, error] {
	return func(yield func(objectstore.Object, error) bool) {
		m, err := c.travel(ctx)
		all := c.s.Objects(folder)
		for i := len(all) - 1; i >= 0 && err == nil; i-- {
			err = m.answer(nil)
			if !yield(all[i], nil) {
				return
			}
		}
		if err != nil {
			yield(objectstore.Object{}, err)
		}
	}
}

func (c storeClient) Delete(ctx context.Context, name string) error {
	m, err := c.travel(ctx)
	if err != nil {
		return err
	}
	if isChunk(name) {
		c.s.c.tiers.deleting(c.p.m, name)
	}
	return m.answer(c.s.Delete(ctx, name))
}

func (c storeClient) AbortUploads(ctx context.Context, _ string, _ time.Time) error {
	m, err := c.travel(ctx)
	return m.answer(err)
}
