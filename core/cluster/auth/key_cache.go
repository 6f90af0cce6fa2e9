package auth

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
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
	publishedKeys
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
	return nil, set.missing(id)
}

// missing explains why no key matches an id.
func (s *keySet) missing(id string) error {
	for _, k := range s.skipped {
		if k.id == id || id == "" {
			return fmt.Errorf("the token's signing key %.64q cannot be used: %s", k.id, k.reason)
		}
	}
	var ids []string
	for _, k := range s.keys[:min(len(s.keys), 8)] {
		ids = append(ids, k.KeyID)
	}
	return fmt.Errorf("the token's signing key %.64q is not in the key set, which has %.64q", id, ids)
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
	published, err := c.source.load(ctx)
	if err == nil {
		c.logSkipped(set.skipped, published.skipped)
		set.publishedKeys, set.loaded = published, time.Now()
	} else if set.err == nil {
		c.log.Warn("cannot load the token signing keys; keeping the old ones", "error", err)
	}
	set.tried, set.err = time.Now(), err
	c.current.Store(&set)
}

// logSkipped logs each unusable key when it first appears.
func (c *keyCache) logSkipped(before, now []skippedKey) {
	for _, k := range now {
		level := slog.LevelWarn
		if k.reason == forEncryption {
			level = slog.LevelInfo
		}
		if !slices.Contains(before, k) {
			c.log.Log(context.Background(), level, "skipped a key in the token key set", "position", k.position, "kid", k.id, "reason", k.reason)
		}
	}
}

func (s *keySet) matching(id string) []jose.JSONWebKey {
	if id == "" {
		return s.keys
	}
	return (&jose.JSONWebKeySet{Keys: s.keys}).Key(id)
}
