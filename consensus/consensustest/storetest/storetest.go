// Package storetest checks that a driver for package stored keeps the promises of its four methods. It takes seconds, and
// needs the real store:
//
//	func TestStore(t *testing.T) { storetest.Run(t, driver, `{"url": "…"}`) }
//
// It cannot see whether a write is durable. Run `quorate plugin verify` afterwards.
package storetest

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus/internal/secret"
	"github.com/quorate/quorate/consensus/sdk/options"
	"github.com/quorate/quorate/consensus/sdk/stored"
)

// patience ends a check that hangs.
const patience = 2 * time.Minute

// Run checks each promise in a subtest. options is the backend's options in JSON. The keys begin with "storetest-", and are
// deleted afterwards.
//
// Two checks put a proxy between the driver and its store. They are skipped unless the options have a TCP address, as a URL or
// as host:port.
func Run[O any](t *testing.T, d stored.Driver[O], options string) {
	s := subjectOf(d, options)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := s.open(ctx); err != nil {
		t.Fatal(err)
	}
	for _, p := range promises {
		t.Run(p.name, func(t *testing.T) {
			err := s.check(t.Context(), p)
			if errors.Is(err, errNoProxy) {
				t.Skip(err)
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
}

// Result is the outcome of checking one promise.
type Result struct {
	Promise string
	Skipped bool
	Err     error // how the promise is broken, or why it was skipped
}

// Check is Run for programs other than tests. It reports each result, and returns an error if it cannot finish.
func Check[O any](ctx context.Context, d stored.Driver[O], options string, report func(Result)) error {
	s := subjectOf(d, options)
	opening, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if err := s.open(opening); err != nil {
		return err
	}
	for _, p := range promises {
		err := s.check(ctx, p)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		report(Result{Promise: p.name, Skipped: errors.Is(err, errNoProxy), Err: err})
	}
	return nil
}

// subject is the driver under test.
type subject struct {
	maxValueBytes   int
	options, schema json.RawMessage
	connect         func(context.Context, json.RawMessage) (stored.Store, error)
	a, b            stored.Store // two connections, as two replicas have
}

func subjectOf[O any](d stored.Driver[O], raw string) *subject {
	backend := stored.New(d)
	s := &subject{maxValueBytes: d.MaxValueBytes, options: json.RawMessage(raw), schema: backend.Describe().ConfigSchema}
	s.connect = func(ctx context.Context, raw json.RawMessage) (stored.Store, error) {
		resolved := secret.Parse(s.schema).Resolve(raw)
		if err := options.Error(append(resolved.Problems, backend.Validate(resolved.Options)...)); err != nil {
			return nil, err
		}
		var o O
		if d.Options != nil {
			d.Options(&o).Read(resolved.Options) // Validate has returned the same problems
		}
		ctx, cancel := context.WithCancel(ctx)
		defer cancel() // the store must outlive it
		return d.Connect(ctx, o)
	}
	return s
}

func (s *subject) open(ctx context.Context) (err error) {
	if s.maxValueBytes < 16<<10 {
		return fmt.Errorf("the driver's MaxValueBytes is %d, but must be at least 16 KiB", s.maxValueBytes)
	}
	s.a, err = s.connect(ctx, s.options)
	if err == nil {
		s.b, err = s.connect(ctx, s.options)
	}
	if err != nil {
		return fmt.Errorf("connect to the store: %w", err)
	}
	return nil
}

// check returns how the driver breaks a promise, or nil.
func (s *subject) check(ctx context.Context, p promise) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	t := &trial{subject: s, cluster: "storetest-" + rand.Text()}
	err := p.check(ctx, t)
	cleanupErr := inParallel(len(t.keys), func(i int) error { return s.a.Delete(ctx, t.keys[i]) })
	if err == nil && cleanupErr != nil {
		return fmt.Errorf("delete the keys of the check: %w", cleanupErr)
	}
	return err
}

// trial is one check's use of the store.
type trial struct {
	*subject
	cluster string
	keys    []string // to be deleted
}

// key returns a key in the log with the prefix of group 1.
func (t *trial) key(name string) string { return t.keyIn("/1/", name) }

func (t *trial) keyIn(group, name string) string {
	key := t.cluster + group + name
	t.keys = append(t.keys, key)
	return key
}

func (t *trial) prefix() string { return t.cluster + "/1/" }

// inParallel calls f for 0 to n-1, and returns one of the errors.
func inParallel(n int, f func(i int) error) error {
	const workers = 16
	errs := make([]error, workers)
	var running sync.WaitGroup
	for w := range workers {
		running.Go(func() {
			for i := w; i < n && errs[w] == nil; i += workers {
				errs[w] = f(i)
			}
		})
	}
	running.Wait()
	return cmp.Or(errs...)
}
