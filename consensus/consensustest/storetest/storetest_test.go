package storetest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/rpc"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus/sdk/options"
	"github.com/quorate/quorate/consensus/sdk/stored"
	"github.com/quorate/quorate/test/slow"
)

// Message is a request or an answer of the test's store.
type Message struct {
	Key, Version string
	Value        []byte
	Keys         []string
	Force        bool // the version is not compared
	Refused      bool
}

// Server is a correct store.
type Server struct {
	mu       sync.Mutex
	data     map[string]Message
	revision int
}

func (s *Server) Get(in Message, out *Message) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	*out = s.data[in.Key]
	return nil
}

func (s *Server) Put(in Message, out *Message) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	out.Refused = s.data[in.Key].Version != in.Version && !in.Force
	if !out.Refused {
		s.revision++
		out.Version = fmt.Sprint(s.revision)
		s.data[in.Key] = Message{Value: in.Value, Version: out.Version}
	}
	return nil
}

func (s *Server) Delete(in Message, _ *Message) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.data, in.Key)
	return nil
}

func (s *Server) List(in Message, out *Message) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	out.Keys = slices.DeleteFunc(slices.Sorted(maps.Keys(s.data)), func(key string) bool { return !strings.HasPrefix(key, in.Key) })
	return nil
}

// serve returns a new store, and the options that lead to it.
func serve(t *testing.T) (*Server, string) {
	store := &Server{data: map[string]Message{}}
	return store, fmt.Sprintf(`{"address": "%s,%s"}`, listen(t, store), listen(t, store))
}

// listen gives store another address. It stands for a standby that never lags.
func listen(t *testing.T, store *Server) net.Addr {
	server := rpc.NewServer()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err = errors.Join(err, server.Register(store)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go server.ServeConn(conn)
		}
	}()
	return l.Addr()
}

// client is a driver with at most one bug.
type client struct {
	address, bug string
	cache        sync.Map
	calls        atomic.Int64
}

func driverWith(bug string) stored.Driver[string] {
	return stored.Driver[string]{
		MaxValueBytes: 64 << 10,
		Options: func(address *string) *options.Set {
			s := &options.Set{}
			s.String(address, "address", "", "the store")
			return s
		},
		Connect: func(_ context.Context, address string) (stored.Store, error) {
			return &client{address: address, bug: bug}, nil
		},
	}
}

func (c *client) call(ctx context.Context, method string, in Message) (out Message, _ error) {
	address, standby, _ := strings.Cut(c.address, ",")
	secondsTurn := c.bug == "takes turns" && c.calls.Add(1)%2 == 0
	if secondsTurn || c.bug == "asks a standby to "+method {
		address = standby
	}
	if c.bug == "has its own time limit" {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), 3*time.Second)
		defer cancel()
	}
	conn, err := rpc.Dial("tcp", address)
	if err != nil {
		return out, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	err = conn.Call("Server."+method, in, &out)
	return out, err
}

func (c *client) Get(ctx context.Context, key string) ([]byte, string, error) {
	out, err := c.call(ctx, "Get", Message{Key: key})
	if c.bug == "fails to read" && out.Version != "" {
		return nil, "", errors.New("access denied")
	}
	if c.bug == "caches" && out.Version != "" {
		first, _ := c.cache.LoadOrStore(key, out)
		out = first.(Message)
	}
	if out.Version == "" && (err == nil || c.bug == "hides outages") {
		return nil, "", stored.ErrMissing
	}
	if c.bug == "stores text" {
		out.Value = []byte(strings.ToValidUTF8(string(out.Value), "?"))
	}
	return out.Value, out.Version, err
}

func (c *client) Put(ctx context.Context, key string, value []byte, version string) (string, error) {
	in := Message{Key: key, Value: value, Version: version, Force: c.bug == "does not compare"}
	if c.bug == "hangs" {
		<-ctx.Done()
		return "", ctx.Err()
	}
	if c.bug == "compares first" {
		if _, now, _ := c.Get(ctx, key); now != version {
			return "", stored.ErrConflict
		}
		time.Sleep(time.Millisecond) // as on a network
		in.Force = true
	}
	out, err := c.call(ctx, "Put", in)
	if err != nil && strings.HasPrefix(c.bug, "retries") {
		in.Force = c.bug == "retries blindly"
		out, err = c.call(ctx, "Put", in)
	}
	if out.Refused {
		return "", stored.ErrConflict
	}
	return out.Version, err
}

func (c *client) Delete(ctx context.Context, key string) error {
	_, err := c.call(ctx, "Delete", Message{Key: key})
	return err
}

func (c *client) List(ctx context.Context, prefix string) ([]string, error) {
	if c.bug == "drops the slash" {
		prefix = strings.TrimSuffix(prefix, "/")
	}
	out, err := c.call(ctx, "List", Message{Key: prefix})
	if c.bug == "reads one page" {
		out.Keys = out.Keys[:min(len(out.Keys), 1000)]
	}
	return out.Keys, err
}

func TestACorrectDriverPasses(t *testing.T) {
	slow.Test(t)
	store, options := serve(t)
	Run(t, driverWith("takes turns"), options)
	store.mu.Lock()
	defer store.mu.Unlock()
	if len(store.data) > 0 {
		t.Errorf("%d keys are left", len(store.data))
	}
}

func TestEachBugIsNamed(t *testing.T) {
	slow.Test(t)
	for _, tt := range []struct{ bug, promise, want string }{
		{"stores text", "values come back unchanged", "a value that is not text"},
		{"does not compare", "a put checks the version", "a put ignores its condition"},
		{"compares first", "a put is atomic", "a put is not atomic"},
		{"caches", "no read is stale", "a stale read"},
		{"asks a standby to Get", "reads go where writes go", "a read from a standby: Get"},
		{"asks a standby to List", "reads go where writes go", "a read from a standby: List"},
		{"fails to read", "no read is stale", "after another connection has created a key: a read fails"},
		{"has its own time limit", "an outage is an error", "a call outlives its context"},
		{"retries", "a put is not repeated", "a repeated put"},
		{"retries blindly", "a put is not repeated", "a repeated put"},
		{"reads one page", "a list is complete", "a list stops after one page"},
		{"drops the slash", "a list is complete", "only those with its prefix"},
		{"hides outages", "an outage is an error", "an outage is hidden"},
	} {
		s := opened(t, tt.bug)
		p := promises[slices.IndexFunc(promises, func(p promise) bool { return p.name == tt.promise })]
		if err := s.check(t.Context(), p); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("a driver that %s: got %v, want %q", tt.bug, err, tt.want)
		}
	}
}

func opened(t *testing.T, bug string) *subject {
	t.Helper()
	_, options := serve(t)
	s := subjectOf(driverWith(bug), options)
	if err := s.open(t.Context()); err != nil {
		t.Fatal(err)
	}
	return s
}

func TestOnlyAStoreWithoutAnAddressSkipsTheProxy(t *testing.T) {
	for options, want := range map[string]error{`{"address": "store.db"}`: errNoProxy, `{"address": "127.0.0.1:0"}`: errBypassed} {
		s := opened(t, "")
		s.options = json.RawMessage(options)
		s.connect = func(context.Context, json.RawMessage) (stored.Store, error) { return s.a, nil }
		if err := s.check(t.Context(), promise{check: singlePuts}); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", options, err, want)
		}
	}
}

func TestSlowRacesEndEarlyAndPass(t *testing.T) {
	s := opened(t, "")
	late := &trial{subject: s, cluster: "late", began: time.Now().Add(-patience)}
	err := atomicPuts(t.Context(), late)
	if err != nil || len(late.notes) != 1 || !strings.HasPrefix(late.notes[0], "contended writes are slow: 1 of 40 rounds") {
		t.Errorf("got %q, %v", late.notes, err)
	}
}

func TestTheTestsOwnTimeLimitIsNotBlamedOnTheDriver(t *testing.T) {
	s := opened(t, "hangs")
	s.patience = 50 * time.Millisecond
	for _, check := range []func(context.Context, *trial) error{atomicPuts, freshReads, completeLists} {
		if err := s.check(t.Context(), promise{check: check}); !errors.Is(err, errOutOfTime) {
			t.Errorf("got %v", err)
		}
	}
}

// lagging is a standby that has a small value at once, and never a large one.
type lagging struct{ stored.Store }

func (l lagging) Get(ctx context.Context, key string) ([]byte, string, error) {
	value, version, err := l.Store.Get(ctx, key)
	if len(value) > minValueBytes {
		return nil, "", stored.ErrMissing
	}
	return value, version, err
}

func TestLargeValuesRevealAStandby(t *testing.T) {
	s := opened(t, "")
	s.b = lagging{s.b}
	if err := s.check(t.Context(), promise{check: freshReads}); err == nil || !strings.Contains(err.Error(), "a stale read") {
		t.Errorf("got %v", err)
	}
}
