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

	"github.com/quorate/quorate/consensus/internal/secretoptions"
	"github.com/quorate/quorate/consensus/sdk/options"
	"github.com/quorate/quorate/consensus/sdk/stored"
)

// patience ends a check that hangs.
const patience = 2 * time.Minute

// errOutOfTime is returned by a check that has used up its time. That says nothing about the promise.
var errOutOfTime = errors.New("the check ran out of time")

// Run checks each promise in a subtest. options is the backend's options in JSON. The keys begin with "storetest-", and are
// deleted afterwards.
//
// Three checks put a proxy between the driver and its store. They are skipped unless the options have a TCP address, as a URL
// or as host:port. They fail if the driver does not use that address.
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
			for _, note := range s.notes {
				t.Log(note)
			}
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
	Err     error    // how the promise is broken, or why it was skipped
	Notes   []string // what the check has observed, such as slow writes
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
		report(Result{Promise: p.name, Skipped: errors.Is(err, errNoProxy), Err: err, Notes: s.notes})
	}
	return nil
}

// subject is the driver under test.
type subject struct {
	maxValueBytes   int
	patience        time.Duration // for each check
	options, schema json.RawMessage
	connect         func(context.Context, json.RawMessage) (stored.Store, error)
	a, b            stored.Store // two connections, as two replicas have
	notes           []string     // what the last check has observed
}

func subjectOf[O any](d stored.Driver[O], raw string) *subject {
	backend := stored.New(d)
	s := &subject{maxValueBytes: d.MaxValueBytes, patience: patience, options: json.RawMessage(raw), schema: backend.Describe().ConfigSchema}
	s.connect = func(ctx context.Context, raw json.RawMessage) (stored.Store, error) {
		resolved := secretoptions.Parse(s.schema).Resolve(raw)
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
	if s.maxValueBytes < minValueBytes {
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
	s.notes = nil
	t := &trial{subject: s, cluster: "storetest-" + rand.Text(), began: time.Now()}
	deadline := t.began.Add(s.patience)
	checking, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	err := p.check(checking, t)
	// A driver may copy the deadline to its socket, and then fail a moment before the context ends.
	if err != nil && !time.Now().Before(deadline) {
		err = fmt.Errorf("%w after %s, so the promise is not shown: the store is very slow, or a call hangs", errOutOfTime, s.patience)
	}

	cleaning, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	cleanupErr := inParallel(len(t.keys), func(i int) error { return s.a.Delete(cleaning, t.keys[i]) })
	if err == nil && cleanupErr != nil {
		err = fmt.Errorf("delete the keys of the check: %w", cleanupErr)
	}
	return err
}

// trial is one check's use of the store.
type trial struct {
	*subject
	cluster string
	keys    []string // to be deleted
	began   time.Time
}

func (t *trial) note(format string, args ...any) {
	t.notes = append(t.notes, fmt.Sprintf(format, args...))
}

// repeat calls round up to rounds times. It stops once half of the check's time has passed, and then notes that what
// is slow.
func (t *trial) repeat(what string, round func(i int) error) error {
	for i := range rounds {
		if took := time.Since(t.began); i > 0 && took > t.patience/2 {
			t.note("%s are slow: %d of %d rounds took %s, and the others were left out", what, i, rounds, took.Round(time.Millisecond))
			break
		}
		if err := round(i); err != nil {
			return err
		}
	}
	return nil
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
