package auth

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/go-jose/go-jose/v4"
	"golang.org/x/sync/singleflight"
)

const (
	loadTimeout = 5 * time.Second
	// loadPause is the shortest time between two loads, so that tokens with invented key ids
	// cannot make brokers flood the identity provider.
	loadPause = 5 * time.Second
	// staleWait is how long a login waits for a reload before it uses the old key.
	staleWait = 500 * time.Millisecond
)

// keyCache holds the identity provider's keys. It reloads them when they are old or a token
// names an unknown key, and keeps the old keys while the provider is down.
type keyCache struct {
	source  keySource
	refresh time.Duration
	log     *slog.Logger

	loading singleflight.Group
	current atomic.Pointer[keySet]
}

// keySet is the immutable result of the loads so far.
type keySet struct {
	keys          []jose.JSONWebKey
	loaded, tried time.Time
	err           error // error from the last attempt
}

func newKeyCache(source keySource, refresh time.Duration, log *slog.Logger) *keyCache {
	c := &keyCache{source: source, refresh: refresh, log: log}
	c.current.Store(&keySet{})
	return c
}

// find returns the keys that a token with this key id may be signed with.
func (c *keyCache) find(ctx context.Context, id string) ([]jose.JSONWebKey, error) {
	switch set := c.current.Load(); {
	case len(set.matching(id)) == 0:
		c.awaitReload(ctx, loadTimeout)
	case time.Since(set.loaded) >= c.refresh:
		c.awaitReload(ctx, staleWait)
	}
	set := c.current.Load()
	if keys := set.matching(id); len(keys) > 0 {
		return keys, nil
	}
	if set.err != nil {
		return nil, fmt.Errorf("load the token's signing key: %w", set.err)
	}
	return nil, fmt.Errorf("the token's signing key %.64q is not in the key set", id)
}

func (c *keyCache) awaitReload(ctx context.Context, timeout time.Duration) {
	done := c.loading.DoChan("", func() (any, error) {
		c.reload(context.WithoutCancel(ctx)) // other logins wait for it too
		return nil, nil
	})
	select {
	case <-done:
	case <-ctx.Done():
	case <-time.After(timeout):
	}
}

func (c *keyCache) reload(ctx context.Context) {
	set := *c.current.Load()
	if time.Since(set.tried) < min(loadPause, c.refresh) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, loadTimeout)
	defer cancel()
	keys, err := c.source.load(ctx)
	if err == nil {
		set.keys, set.loaded = keys, time.Now()
	} else if set.err == nil {
		c.log.Warn("cannot load the token signing keys; keeping the old ones", "error", err)
	}
	set.tried, set.err = time.Now(), err
	c.current.Store(&set)
}

func (s *keySet) matching(id string) []jose.JSONWebKey {
	if id == "" {
		return s.keys
	}
	return (&jose.JSONWebKeySet{Keys: s.keys}).Key(id)
}
