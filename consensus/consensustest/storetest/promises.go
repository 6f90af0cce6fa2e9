package storetest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus/sdk/stored"
)

type promise struct {
	name  string
	check func(context.Context, *trial) error
}

var promises = []promise{
	{"values come back unchanged", values},
	{"a put checks the version", conditions},
	{"a put is atomic", atomicPuts},
	{"no read is stale", freshReads},
	{"reads go where writes go", sameAddresses},
	{"a put is not repeated", singlePuts},
	{"a list is complete", completeLists},
	{"an outage is an error", outages},
}

const (
	rounds = 40
	racers = 8
	// minValueBytes is the size of a value that every driver must take.
	minValueBytes = 16 << 10
	// listedKeys is more than a page of S3. With values of 1 KiB, it is also more than a page of 1 MiB.
	listedKeys = 1200
)

func put(ctx context.Context, s stored.Store, key, value, version string) (string, error) {
	version, err := s.Put(ctx, key, []byte(value), version)
	if err != nil {
		return "", fmt.Errorf("a Put with the right version fails: %w", err)
	}
	if version == "" {
		return "", errors.New(`a Put returns the version "", which stands for a missing key`)
	}
	return version, nil
}

// errRead marks a read that has failed, as opposed to one that has returned the wrong thing.
var errRead = errors.New("a read fails")

// holds returns an error unless key has this value and version.
func holds(ctx context.Context, s stored.Store, key, value, version string) error {
	got, gotVersion, err := s.Get(ctx, key)
	switch {
	case errors.Is(err, stored.ErrMissing):
		return fmt.Errorf("Get does not find the key: %w", err)
	case err != nil:
		return fmt.Errorf("%w: Get: %w", errRead, err)
	case string(got) != value:
		return fmt.Errorf("Get returns %.20q (%d bytes), want %.20q (%d bytes)", got, len(got), value, len(value))
	case gotVersion != version:
		return fmt.Errorf("Get returns the version %q, but Put returned %q", gotVersion, version)
	}
	return nil
}

func isMissing(ctx context.Context, s stored.Store, key string) error {
	switch value, _, err := s.Get(ctx, key); {
	case err == nil:
		return fmt.Errorf("Get returns %.20q, want stored.ErrMissing", value)
	case !errors.Is(err, stored.ErrMissing):
		return fmt.Errorf("%w: Get must return stored.ErrMissing, but fails with: %w", errRead, err)
	}
	return nil
}

// noise returns a value that cannot be compressed.
func noise(size int) string {
	value := make([]byte, size)
	for i := range value {
		value[i] = byte(rand.Uint32())
	}
	return string(value)
}

func text(err error) string {
	if err == nil {
		return "nil"
	}
	return fmt.Sprintf("%q", err)
}

func values(ctx context.Context, t *trial) error {
	for _, v := range []struct{ what, name, value string }{
		{"a small value", "head", "small"},
		{"a key that differs from another only in case", "HEAD", "other"},
		{"a value that is not text", "c-1.2_3", "\x00\xff\n\\ "},
		{"a value of MaxValueBytes", "largest", noise(t.maxValueBytes)},
	} {
		key := t.key(v.name)
		version, err := put(ctx, t.a, key, v.value, "")
		if err == nil {
			err = holds(ctx, t.a, key, v.value, version)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", v.what, err)
		}
	}
	return nil
}

func conditions(ctx context.Context, t *trial) error {
	key := t.key("head")
	refused := func(version, when string) error {
		if _, err := t.a.Put(ctx, key, []byte("refused"), version); !errors.Is(err, stored.ErrConflict) {
			return fmt.Errorf("a put ignores its condition: %s, Put returns the error %s, want stored.ErrConflict", when, text(err))
		}
		return nil
	}
	first, err := put(ctx, t.a, key, "first", "")
	if err != nil {
		return err
	}
	if err := refused("", `with the version "" for a key that exists`); err != nil {
		return err
	}
	second, err := put(ctx, t.a, key, "second", first)
	if err != nil {
		return err
	}
	if err := refused(first, "when it is repeated with a version that it has replaced"); err != nil {
		return err
	}
	if err := holds(ctx, t.a, key, "second", second); err != nil {
		return fmt.Errorf("after a Put that was refused: %w", err)
	}
	for _, what := range []string{"a key", "a missing key"} {
		if err := t.a.Delete(ctx, key); err != nil {
			return fmt.Errorf("the Delete of %s fails: %w", what, err)
		}
	}
	if err := refused(second, "with the last version of a key that has been deleted"); err != nil {
		return err
	}
	if err := isMissing(ctx, t.a, key); err != nil {
		return fmt.Errorf("after a Delete: %w", err)
	}
	_, err = put(ctx, t.a, key, "again", "")
	return err
}

// atomicPuts has writers on both connections race for one version. They create a key, and then replace its value.
func atomicPuts(ctx context.Context, t *trial) error {
	return t.repeat("contended writes", func(round int) error {
		key, version := t.key(fmt.Sprint("race-", round)), ""
		for _, action := range []string{"create", "replace"} {
			winners, err := race(ctx, t, key, action, version)
			if err != nil {
				return err
			}
			if len(winners) != 1 {
				return fmt.Errorf("a put is not atomic: %d of %d Puts that raced to %s a key succeeded, want 1; the store must compare and write in one step", len(winners), racers, action)
			}
			version = winners[0]
		}
		return nil
	})
}

// race returns the versions of the Puts that succeeded.
func race(ctx context.Context, t *trial, key, value, version string) (winners []string, _ error) {
	versions, errs := make([]string, racers), make([]error, racers)
	start := make(chan struct{})
	var running sync.WaitGroup
	for i := range racers {
		running.Go(func() {
			<-start
			versions[i], errs[i] = []stored.Store{t.a, t.b}[i%2].Put(ctx, key, fmt.Append(nil, value, i), version)
		})
	}
	close(start)
	running.Wait()
	for i, err := range errs {
		if err == nil {
			winners = append(winners, versions[i])
		} else if !errors.Is(err, stored.ErrConflict) {
			return nil, fmt.Errorf("a Put that races with others must succeed or return stored.ErrConflict, but it fails with: %w", err)
		}
	}
	return winners, nil
}

// freshReads reads on one connection what the other has just written. Each read also fills any cache for the next.
// Some values are as large as possible, because a standby on the same machine has a small one before the writer has its answer.
func freshReads(ctx context.Context, t *trial) error {
	stale := func(after string, err error) error {
		if errors.Is(err, errRead) {
			return fmt.Errorf("after another connection has %s: %w", after, err)
		}
		return fmt.Errorf("a stale read: after another connection has %s, %w; read from the primary, and cache nothing", after, err)
	}
	key := t.key("head")
	if err := isMissing(ctx, t.b, key); err != nil {
		return fmt.Errorf("for a key that never existed: %w", err)
	}
	padding := noise(t.maxValueBytes)
	return t.repeat("writes and reads", func(round int) error {
		version := ""
		for _, action := range []string{"created", "replaced"} {
			value := fmt.Sprint(action, round)
			if round%2 == 1 {
				value += padding[len(value):]
			}
			var err error
			version, err = put(ctx, t.a, key, value, version)
			if err != nil {
				return err
			}
			if err := holds(ctx, t.b, key, value, version); err != nil {
				return stale(action+" a key", err)
			}
		}
		if err := lists(ctx, t.b, t.prefix(), key); err != nil {
			return stale("created a key", err)
		}
		if err := t.a.Delete(ctx, key); err != nil {
			return fmt.Errorf("a Delete fails: %w", err)
		}
		if err := cmp.Or(isMissing(ctx, t.b, key), lists(ctx, t.b, t.prefix())); err != nil {
			return stale("deleted a key", err)
		}
		return nil
	})
}

// sameAddresses finds a driver that reads from a standby, however closely that follows its primary. It compares shares of the
// traffic, because a client may also probe addresses that it does not use.
func sameAddresses(ctx context.Context, t *trial) error {
	first := t.key("head")
	value := noise(minValueBytes)
	if _, err := put(ctx, t.a, first, value, ""); err != nil {
		return err
	}
	s, p, err := t.connectByProxy(ctx, first)
	if err != nil {
		return err
	}
	defer p.close()
	// A client that takes its addresses in turn must get to use each of them for every method.
	trafficOf := func(call func(i int) error) (map[string]volume, volume, error) {
		return p.during(func() (err error) {
			for i := 0; i < rounds && err == nil; i++ {
				err = call(i)
			}
			return err
		})
	}
	writes, allWrites, err := trafficOf(func(i int) error {
		_, err := put(ctx, s, t.key(fmt.Sprint("c-", i)), value, "")
		return err
	})
	if err != nil {
		return err
	}
	for _, read := range []struct {
		method string
		call   func(int) error
	}{
		{"Get", func(int) error { _, _, err := s.Get(ctx, first); return err }},
		{"List", func(int) error { _, err := s.List(ctx, t.prefix()); return err }},
	} {
		reads, allReads, err := trafficOf(read.call)
		if err != nil && !errors.Is(err, stored.ErrMissing) { // a standby may lag
			return fmt.Errorf("%w: %s: %w", errRead, read.method, err)
		}
		elsewhere := 0
		for address, v := range reads {
			if writes[address].requests < allWrites.requests/(2*rounds) {
				elsewhere += v.answers
			}
		}
		if elsewhere > allReads.answers/4 {
			return fmt.Errorf("a read from a standby: %s uses an address that Put does not, and is stale whenever that server lags; read from the primary. "+
				"If the store makes such reads wait for the newest write, give this test only one address", read.method)
		}
	}
	return nil
}

func lists(ctx context.Context, s stored.Store, prefix string, want ...string) error {
	got, err := s.List(ctx, prefix)
	if err != nil {
		return fmt.Errorf("%w: List: %w", errRead, err)
	}
	if !slices.Equal(got, want) {
		return fmt.Errorf("List returns %q, want %q", got[:min(len(got), 5)], want)
	}
	return nil
}

func completeLists(ctx context.Context, t *trial) error {
	// The strangers match the prefix if its slash is dropped, or if a wildcard or the case is ignored.
	const group = "_a/1/"
	key := t.keyIn(group, "head")
	strangers := []string{t.keyIn("_a/10/", "head"), t.keyIn("xa/1/", "head"), t.keyIn("_A/1/", "head")}
	for _, key := range append(strangers, key) {
		if _, err := put(ctx, t.a, key, "value", ""); err != nil {
			return err
		}
	}
	if err := lists(ctx, t.a, t.cluster+group, key); err != nil {
		return fmt.Errorf("a list must have whole keys, and only those with its prefix: %w", err)
	}

	keys := make([]string, listedKeys)
	for i := range keys {
		keys[i] = t.key(fmt.Sprintf("c-%04d", i))
	}
	value := string(bytes.Repeat([]byte("v"), 1<<10))
	err := inParallel(len(keys), func(i int) error {
		_, err := put(ctx, t.a, keys[i], value, "")
		return err
	})
	if err != nil {
		return err
	}
	got, err := t.a.List(ctx, t.prefix())
	if err != nil {
		return fmt.Errorf("a List of %d keys fails: %w", len(keys), err)
	}
	slices.Sort(got)
	if got = slices.Compact(got); !slices.Equal(got, keys) {
		return fmt.Errorf("a list stops after one page, or skips keys: List returns %d of %d; fetch pages until the store has no more", len(got), len(keys))
	}
	return nil
}

// singlePuts lets a Put take effect, and breaks the connection before its answer arrives. Another writer has replaced the
// value by then, so a second attempt either meets a conflict or destroys that value.
func singlePuts(ctx context.Context, t *trial) error {
	key := t.key("head")
	version, err := put(ctx, t.a, key, "first", "")
	if err != nil {
		return err
	}
	proxied, p, err := t.connectByProxy(ctx, key)
	if err != nil {
		return err
	}
	defer p.close()
	var newest string
	var replaceErr error
	p.setRule(func() verdict {
		if newest != "" {
			return pass
		}
		look, cancel := context.WithTimeout(ctx, time.Second) // the read may wait for the Put's lock
		defer cancel()
		value, version, err := t.a.Get(look, key)
		if err != nil || string(value) != "unanswered" {
			return pass
		}
		newest, replaceErr = put(ctx, t.a, key, "newest", version)
		return cutAll
	})
	_, err = proxied.Put(ctx, key, []byte("unanswered"), version)
	p.setRule(nil)
	const advice = "turn off the client library's retries, and return its error"
	switch {
	case replaceErr != nil:
		return replaceErr
	case newest == "":
		return fmt.Errorf("a Put has returned the error %s before other connections could see its value", text(err))
	case errors.Is(err, stored.ErrConflict):
		return errors.New("a repeated put: a Put took effect and its answer was lost, but it returns stored.ErrConflict; " + advice)
	}
	if err := holds(ctx, t.a, key, "newest", newest); err != nil {
		return fmt.Errorf("a repeated put: after its answer was lost, a Put has overwritten a newer value: %w; %s", err, advice)
	}
	return nil
}

// outages calls each method while the store's answers are cut off, and while they are held back.
func outages(ctx context.Context, t *trial) error {
	key := t.key("head")
	version, err := put(ctx, t.a, key, "value", "")
	if err != nil {
		return err
	}
	s, p, err := t.connectByProxy(ctx, key)
	if err != nil {
		return err
	}
	defer p.close()
	other, stale := t.key("other"), t.key("stale")
	calls := []struct {
		method string
		call   func(context.Context) error
	}{
		{"Get", func(ctx context.Context) error { _, _, err := s.Get(ctx, key); return err }},
		{"List", func(ctx context.Context) error { _, err := s.List(ctx, t.prefix()); return err }},
		{"Put", func(ctx context.Context) error { _, err := s.Put(ctx, other, []byte(version), ""); return err }},
		{"Delete", func(ctx context.Context) error { return s.Delete(ctx, stale) }},
	}
	var longest time.Duration
	for _, how := range []verdict{swallow, cutAll} {
		p.setRule(func() verdict { return how })
		for _, c := range calls {
			overdue, err := callBriefly(ctx, c.call)
			for try := 1; overdue >= grace && try < lateCalls; try++ {
				overdue, err = callBriefly(ctx, c.call)
			}
			if overdue >= grace {
				return fmt.Errorf("a call outlives its context: %s is still waiting for the store %s after its context has ended (%d times); "+
					"make the client library obey the context", c.method, grace, lateCalls)
			}
			longest = max(longest, overdue)
			if err == nil || errors.Is(err, stored.ErrMissing) || errors.Is(err, stored.ErrConflict) {
				return fmt.Errorf("an outage is hidden: %s returns the error %s although the store does not answer; return the client library's error", c.method, text(err))
			}
		}
	}
	t.note("calls returned at most %s after their context had ended", longest.Round(time.Millisecond))
	return nil
}

const (
	// grace is how long a call may continue after its context has ended. Client libraries that ignore the context usually
	// have limits of 3 s or more.
	grace = 2 * time.Second
	// lateCalls is how often in a row a call must exceed it, so that a busy machine is not taken for the driver.
	lateCalls = 3
)

// callBriefly returns how long the call continued after its context had ended. It waits no longer than grace for that.
func callBriefly(ctx context.Context, call func(context.Context) error) (overdue time.Duration, _ error) {
	deadline := time.Now().Add(200 * time.Millisecond)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	result := make(chan error, 1)
	go func() { result <- call(ctx) }()
	select {
	case err := <-result:
		return time.Since(deadline), err
	case <-time.After(time.Until(deadline) + grace):
		return grace, nil
	}
}
