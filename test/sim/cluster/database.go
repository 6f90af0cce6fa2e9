package cluster

import (
	"bytes"
	"context"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	sdkstored "github.com/quorate/quorate/consensus/sdk/stored"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/test/sim/shim"
)

// databaseLatency is the longest way to the database, or back.
const databaseLatency = 2 * time.Millisecond

// database is the external store of a backend. One that goes back is replaced by an earlier copy.
type database struct {
	name     string
	original *database // nil unless it is a copy
	copied   time.Time

	mu   sync.Mutex
	rows map[string]row
}

type row struct {
	value   []byte // never changed
	version string
}

func (d *database) String() string { return d.name }

func (d *database) copyAs(name string) *database {
	d.mu.Lock()
	defer d.mu.Unlock()
	return &database{name: name, original: d, copied: time.Now(), rows: maps.Clone(d.rows)}
}

// includes reports whether d is sure to have what other had committed at some time.
func (d *database) includes(other *database, at time.Time) bool {
	if d == other {
		return true
	}
	inOriginal := d.original != nil && d.original.includes(other, at)
	return inOriginal && at.Before(d.copied)
}

// databaseConn is a process's connection to the database that its machine reaches. It implements the SDK's Store.
type databaseConn struct{ *process }

func (c databaseConn) call(ctx context.Context, apply func(rows map[string]row) error) error {
	travel := func() error {
		sleep.For(ctx, c.m.c.seed.latency(databaseLatency, c.m.host))
		shim.Yield()
		if c.alive.Err() != nil || c.m.site.databaseDown.Load() {
			return syscall.ECONNREFUSED
		}
		return ctx.Err()
	}
	if err := travel(); err != nil {
		return err
	}
	d := c.m.site.database.Load()
	d.mu.Lock()
	outcome := apply(d.rows)
	d.mu.Unlock()
	if err := travel(); err != nil {
		return err
	}
	return outcome
}

func (c databaseConn) Get(ctx context.Context, key string) ([]byte, string, error) {
	var found row
	err := c.call(ctx, func(rows map[string]row) error {
		found = rows[key]
		if found.version == "" {
			return sdkstored.ErrMissing
		}
		return nil
	})
	return bytes.Clone(found.value), found.version, err
}

func (c databaseConn) Put(ctx context.Context, key string, value []byte, version string) (string, error) {
	sum := fnv.New64a()
	_, _ = sum.Write(value) // a hash never fails
	next := row{bytes.Clone(value), fmt.Sprint(sum.Sum64())}
	return next.version, c.call(ctx, func(rows map[string]row) error {
		if rows[key].version != version {
			return sdkstored.ErrConflict
		}
		rows[key] = next
		return nil
	})
}

func (c databaseConn) Delete(ctx context.Context, key string) error {
	return c.call(ctx, func(rows map[string]row) error {
		delete(rows, key)
		return nil
	})
}

func (c databaseConn) List(ctx context.Context, prefix string) (keys []string, err error) {
	err = c.call(ctx, func(rows map[string]row) error {
		keys = slices.DeleteFunc(slices.Sorted(maps.Keys(rows)), func(key string) bool { return !strings.HasPrefix(key, prefix) })
		return nil
	})
	return keys, err
}
