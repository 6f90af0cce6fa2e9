package impersonation

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/kafka/server"
	"github.com/quorate/quorate/protocol"
)

// The brokers of a cluster.
const other, self, fenced, unregistered int32 = 1, 2, 3, 4

// mood is how the brokers treat connections.
type mood int32

const (
	healthy  mood = iota
	down          // they refuse connections
	frozen        // they answer nothing
	crashing      // they hang up after a request
	refusing      // they adopt no connection
	busy          // they answer pings, but never get round to an adoption
)

// cluster is a Dialer with a real pool, whose connections are pipes to stub brokers.
type cluster struct {
	*Dialer
	t *testing.T
	// sleep is a question whose answer takes as long as its argument says.
	sleep *Question[time.Duration, string]

	image            atomic.Pointer[metadata.Image]
	mood             atomic.Int32
	pings, adoptions atomic.Int32
	person           atomic.Pointer[server.Person] // of the latest adoption
}

// withCluster runs a test in simulated time.
func withCluster(t *testing.T, test func(*cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		// The pings keep synctest from noticing a deadlock.
		watchdog := time.AfterFunc(3*remember, func() { panic("the test is stuck") })
		defer watchdog.Stop()
		c, address := &cluster{t: t}, func(id int32) []string { return []string{strconv.Itoa(int(id))} }
		c.register(3)
		pool := interbroker.New(interbroker.Config{Dial: c.accept}, address, slog.New(slog.DiscardHandler))
		defer pool.Close()
		c.Dialer = New(Config{BrokerID: self, Image: c.image.Load, Adopt: c.adoptLocally, Peers: pool, Calls: interbroker.Calls{}})
		defer c.Close()
		c.sleep = NewQuestion(c.Dialer, "sleep", func(_ context.Context, d time.Duration) (string, error) {
			if d < 0 {
				return "", protocol.Errorf(protocol.InvalidRequest, "negative")
			}
			time.Sleep(d)
			return "rested", nil
		})
		test(c)
	})
}

func (c *cluster) register(brokers int32) {
	d := metadata.NewDelta(metadata.Empty())
	for id := int32(1); id <= brokers; id++ {
		c.must(d.Replay(metadata.RegisterBrokerRecord{ID: id, Epoch: int64(id), Fenced: id == fenced}))
	}
	c.image.Store(d.Image(1, 1, consensus.Gate{}))
}

func (c *cluster) become(m mood) {
	synctest.Wait()
	c.mood.Store(int32(m))
}

func (c *cluster) is(m mood) bool { return mood(c.mood.Load()) == m }

func (c *cluster) adopt(ctx context.Context, p server.Person) error {
	c.adoptions.Add(1)
	c.person.Store(&p)
	switch {
	case c.is(refusing):
		return errors.New("too many connections")
	case c.is(busy), c.is(frozen):
		<-ctx.Done()
	}
	return ctx.Err()
}

func (c *cluster) adoptLocally(ctx context.Context, socket net.Conn, p server.Person) error {
	err := c.adopt(ctx, p)
	if err == nil {
		go c.serve(socket)
	}
	return err
}

func (c *cluster) accept(context.Context, string) (net.Conn, error) {
	if c.is(down) {
		return nil, syscall.ECONNREFUSED
	}
	ours, theirs := net.Pipe()
	go c.serve(theirs)
	return ours, nil
}

func (c *cluster) serve(socket net.Conn) {
	defer socket.Close()
	in := bufio.NewReader(socket)
	first, err := in.Peek(1)
	if err == nil && first[0] != 0 { // not the size of a request
		err = c.handOver(in, socket)
	}
	for err == nil {
		err = c.answer(in, socket)
	}
}

// handOver is the other side of server.Delegate.
func (c *cluster) handOver(in *bufio.Reader, out io.Writer) error {
	var p server.Person
	_, err := in.Discard(3)
	if err := errors.Join(err, json.NewDecoder(in).Decode(&p)); err != nil {
		return err
	}
	var refusal string
	if err := c.adopt(c.t.Context(), p); err != nil {
		refusal = err.Error()
	}
	_, err = out.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(refusal))), refusal...))
	return err
}

func (c *cluster) answer(in io.Reader, out io.Writer) error {
	frame, err := protocol.ReadRequestFrame(in, func(int16, int16, int) error { return nil })
	if err != nil || c.is(frozen) {
		return err
	}
	h, body, err := protocol.ParseHeader(frame)
	if err != nil || c.is(crashing) {
		return io.EOF
	}
	req := kmsg.RequestForKey(h.Key)
	req.SetVersion(h.Version)
	if err := req.ReadFrom(body); err != nil {
		return err
	}
	var resp kmsg.Response
	if call, ok := req.(*kmsg.EnvelopeRequest); ok {
		resp = c.cfg.Calls.Answer(c.t.Context(), call)
	} else {
		c.pings.Add(1)
		resp = &kmsg.ApiVersionsResponse{Version: h.Version, ApiKeys: []kmsg.ApiVersionsResponseApiKey{{ApiKey: h.Key, MaxVersion: h.Version}}}
	}
	_, err = out.Write(protocol.AppendResponse(nil, h, resp))
	return err
}

func (c *cluster) ask(broker int32, d time.Duration) func() error {
	return func() error {
		_, err := c.sleep.Ask(c.t.Context(), broker, d)
		return err
	}
}

// watched returns the number of brokers that are being pinged.
func (c *cluster) watched() int {
	synctest.Wait()
	c.watches.mu.Lock()
	defer c.watches.mu.Unlock()
	return len(c.watches.of)
}

const success = "<nil>"

// expect checks how long an action takes, and a part of its error.
func (c *cluster) expect(action func() error, wait time.Duration, text string) {
	c.t.Helper()
	began := time.Now()
	err := action()
	if took := time.Since(began); took != wait || !strings.Contains(fmt.Sprint(err), text) {
		c.t.Errorf("got %v after %v, want %s after %v", err, took, text, wait)
	}
	if want := strings.Contains(text, ErrUnreachable.Error()); errors.Is(err, ErrUnreachable) != want {
		c.t.Errorf("%v wraps %q: got %t, want %t", err, ErrUnreachable, !want, want)
	}
}

func (c *cluster) want(what string, got, want any) {
	c.t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		c.t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}
