package stored

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"
)

type versioned struct {
	value   []byte
	version string
}

// memory is a store that fails as a real one may: it drops requests, loses answers, applies writes late, and goes back.
type memory struct {
	mu        sync.Mutex
	data      map[string]versioned
	random    *rand.Rand
	faultRate float64
	checksums bool          // its versions are checksums, not numbers
	maxValue  int           // it refuses larger values, unless this is 0
	largePut  time.Duration // the extra time that it takes for a value of over 512 KiB
	revision  int

	gets, puts, deletes int // the calls so far
	putBytes            int
	late                sync.WaitGroup
}

func newMemory(seed uint64) *memory {
	return &memory{data: map[string]versioned{}, random: rand.New(rand.NewPCG(seed, 1)), checksums: seed%2 == 1}
}

var errBroken = errors.New("the connection broke")

func (m *memory) locked(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

// call applies a request, with a delay and perhaps a fault.
func (m *memory) call(ctx context.Context, counter *int, apply func() error) (err error) {
	var fault int
	var short, long time.Duration
	m.locked(func() {
		*counter++
		if m.random.Float64() < m.faultRate {
			fault = 1 + m.random.IntN(6)
		}
		short = time.Duration(1+m.random.IntN(2000)) * time.Microsecond
		long = time.Duration(m.random.IntN(3000)) * time.Millisecond
	})
	applyNow := func() { m.locked(func() { err = apply() }) }
	if !pause(ctx, short) {
		return ctx.Err()
	}
	switch fault {
	case 1: // the request is lost
		return errBroken
	case 2: // the answer is lost
		applyNow()
		return errBroken
	case 3: // the request arrives after its caller has given up
		m.late.Go(func() {
			time.Sleep(long)
			m.locked(func() { _ = apply() })
		})
		return errBroken
	case 4: // the answer is late
		short = long
	case 5: // the store is silent
		<-ctx.Done()
		return ctx.Err()
	case 6: // the client library repeats the request
		applyNow()
	}
	applyNow()
	if !pause(ctx, short) {
		return ctx.Err()
	}
	return err
}

func (m *memory) Get(ctx context.Context, key string) ([]byte, string, error) {
	var found versioned
	err := m.call(ctx, &m.gets, func() error {
		found = m.data[key]
		if found.version == "" {
			return ErrMissing
		}
		return nil
	})
	if err != nil {
		return nil, "", err
	}
	return bytes.Clone(found.value), found.version, nil
}

func (m *memory) Put(ctx context.Context, key string, value []byte, version string) (string, error) {
	if len(value) > 512<<10 && !pause(ctx, m.largePut) {
		return "", ctx.Err()
	}
	var next string
	err := m.call(ctx, &m.puts, func() error {
		if m.maxValue > 0 && len(value) > m.maxValue {
			return errors.New("the request is too large")
		}
		if m.data[key].version != version {
			return ErrConflict
		}
		m.revision++
		m.putBytes += len(value)
		next = fmt.Sprint(m.revision)
		if m.checksums {
			next = fmt.Sprintf("%x", sha256.Sum256(value))
		}
		m.data[key] = versioned{bytes.Clone(value), next}
		return nil
	})
	if err != nil {
		return "", err
	}
	return next, nil
}

func (m *memory) Delete(ctx context.Context, key string) error {
	return m.call(ctx, &m.deletes, func() error {
		delete(m.data, key)
		return nil
	})
}

func (m *memory) List(ctx context.Context, prefix string) ([]string, error) {
	var keys []string
	err := m.call(ctx, new(int), func() error {
		keys = slices.DeleteFunc(slices.Sorted(maps.Keys(m.data)), func(key string) bool { return !strings.HasPrefix(key, prefix) })
		return nil
	})
	if err != nil {
		return nil, err
	}
	return keys, nil
}

func (m *memory) setFaultRate(rate float64) { m.locked(func() { m.faultRate = rate }) }

func (m *memory) backup() (data map[string]versioned) {
	m.locked(func() { data = maps.Clone(m.data) })
	return data
}

func (m *memory) restore(data map[string]versioned) {
	m.locked(func() {
		clear(m.data)
		maps.Copy(m.data, data)
	})
}

func (m *memory) keys() []string { return slices.Sorted(maps.Keys(m.backup())) }

func (m *memory) writes() (n int) {
	m.locked(func() { n = m.puts + m.deletes })
	return n
}

func (m *memory) driver(maxValue int) Driver[struct{}] {
	connect := func(context.Context, struct{}) (Store, error) { return m, nil }
	return Driver[struct{}]{Name: "memory", Version: "1", MaxValueBytes: maxValue, Connect: connect}
}
