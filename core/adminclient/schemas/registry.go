package schemas

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"
)

// schema is a compiled schema. It is immutable.
type schema struct {
	kind  string
	write func(*text, frame) // nil if the payload is already JSON
	bytes int                // of its sources
}

// Registry looks up schemas, and remembers them. It is safe for concurrent use.
type Registry struct {
	client    *client
	compiling chan struct{}

	mu      sync.Mutex
	entries map[ID]*entry
	loading int
	bytes   int
	clock   uint64
}

// entry is a lookup. Its result is set before done is closed, and does not change afterwards.
type entry struct {
	began time.Time
	done  chan struct{}
	used  uint64 // the registry's clock, under its lock

	ended  time.Time
	schema *schema
	err    error
}

// NewRegistry checks the config. It does not connect yet.
func NewRegistry(cfg Config) (*Registry, error) {
	c, err := newClient(cfg)
	if err != nil {
		return nil, err
	}
	return &Registry{client: c, compiling: make(chan struct{}, maxCompiling), entries: map[ID]*entry{}}, nil
}

var (
	errBusy   = errors.New("too many schemas are being looked up; try again")
	errMisses = errors.New("its schema was not looked up, because too many other lookups have failed")
)

// lookUp returns the lookup of a schema. It starts one if there is none, unless refusal says why not. A lookup outlives
// its caller, so that a slow registry still fills the cache.
func (r *Registry) lookUp(id ID, refusal error) (e *entry, started bool, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.clock++
	if e = r.entries[id]; e != nil && (e.err == nil || time.Since(e.ended) < retryAfter || refusal != nil) {
		e.used = r.clock
		return e, false, nil
	}
	if refusal != nil {
		return nil, false, refusal
	}
	if r.loading == maxLoading {
		return nil, false, errBusy
	}
	e = &entry{began: time.Now(), done: make(chan struct{}), used: r.clock}
	r.entries[id] = e
	r.loading++
	go func() {
		s, err := r.load(id)
		r.finish(id, e, s, err)
	}()
	return e, true, nil
}

func (r *Registry) finish(id ID, e *entry, s *schema, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e.ended, e.schema = time.Now(), s
	if err != nil {
		e.err = fmt.Errorf("schema %s: %w", id, err)
	} else {
		r.bytes += s.bytes
	}
	r.loading--
	close(e.done)
	for len(r.entries)-r.loading > maxCached || r.bytes > maxCachedBytes {
		r.evict()
	}
}

// evict removes the least recently used lookup that has ended. Failures go first, so that they displace no schema.
func (r *Registry) evict() {
	var victim ID
	var worst *entry
	for id, e := range r.entries {
		if e.ended.IsZero() {
			continue
		}
		if failed := e.err != nil; worst == nil || failed && worst.err == nil || failed == (worst.err != nil) && e.used < worst.used {
			victim, worst = id, e
		}
	}
	delete(r.entries, victim)
	if worst.schema != nil {
		r.bytes -= worst.schema.bytes
	}
}

func (r *Registry) load(id ID) (*schema, error) {
	ctx, cancel := context.WithTimeout(context.Background(), loadTimeout)
	defer cancel()
	defer r.client.http.CloseIdleConnections()
	d, err := r.client.byID(ctx, id)
	if err != nil {
		return nil, err
	}
	if d.Type == "JSON" { // its records carry their own names and types, and are not validated
		return &schema{kind: "JSON Schema"}, nil
	}
	g := gathering{client: r.client, seen: map[reference]bool{}}
	if err := g.add(ctx, "", d); err != nil {
		return nil, err
	}
	select {
	case r.compiling <- struct{}{}:
		defer func() { <-r.compiling }()
	case <-ctx.Done():
		return nil, errBusy
	}
	s, err := compile(ctx, d.Type, g.sources)
	if err != nil {
		return nil, fmt.Errorf("it cannot be used: %.300s", strings.TrimPrefix(err.Error(), rootFile+": "))
	}
	s.bytes = g.bytes
	return s, nil
}

func compile(ctx context.Context, kind string, sources []source) (s *schema, err error) {
	defer func() { // a library's bug must not let a schema end the node
		if p := recover(); p != nil {
			s, err = nil, fmt.Errorf("the parser has failed: %v", p)
		}
	}()
	switch kind {
	case "", "AVRO":
		return compileAvro(sources)
	case "PROTOBUF":
		return compileProtobuf(ctx, sources)
	}
	return nil, fmt.Errorf("its type is %.20q, not Avro, Protobuf or JSON Schema", kind)
}

// lookups is one reader's use of a registry.
type lookups struct {
	registry *Registry
	patience time.Duration

	since  time.Time // when the window began
	waited time.Duration
	misses int
}

var errSlow = errors.New("the schema registry is slow to answer; try again")

func (l *lookups) schema(ctx context.Context, id ID) (*schema, error) {
	if l.registry == nil {
		return nil, ErrNoRegistry
	}
	now := time.Now()
	if now.Sub(l.since) > window {
		l.since, l.waited, l.misses = now, 0, 0
	}
	var refusal error
	if l.misses >= maxMisses {
		refusal = errMisses
	} else if l.patience > 0 && l.waited >= l.patience {
		refusal = errSlow
	}
	e, started, err := l.registry.lookUp(id, refusal)
	if err != nil {
		return nil, err
	}
	if err = l.await(ctx, e, now); err == nil {
		err = e.err
	}
	if err == nil {
		return e.schema, nil
	}
	if started {
		l.misses++
	}
	if started && time.Since(now) > loadTimeout/2 { // the registry hangs, and the next lookup would take as long
		l.misses = maxMisses
	}
	return nil, err
}

// await counts the time for which other readers have already waited, so that a hanging lookup delays only the first page.
func (l *lookups) await(ctx context.Context, e *entry, now time.Time) error {
	select {
	case <-e.done:
		return nil
	default:
	}
	left := 2*loadTimeout - now.Sub(e.began) // a parser cannot be interrupted
	if l.patience > 0 {
		left = l.patience - max(l.waited, now.Sub(e.began))
	}
	if left <= 0 {
		return errSlow
	}
	timer := time.NewTimer(left)
	defer timer.Stop()
	defer func() { l.waited += time.Since(now) }()
	select {
	case <-e.done:
		return nil
	case <-timer.C:
		return errSlow
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
