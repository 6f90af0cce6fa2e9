package peers

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
)

// patience is how long a test waits for something that must eventually happen.
const patience = 30 * time.Second

var testProtocol = newProtocol("QRFT", 2)

func next[T any](t *testing.T, what string, c <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-c:
	case <-time.After(patience):
		t.Fatalf("timed out waiting for: %s", what)
	}
	return v
}

func listen(t *testing.T, self uint64, changes ...func(*Config)) *Transport {
	t.Helper()
	cfg := Config{
		Start:    consensus.StartConfig{ClusterID: "test", ReplicaID: self, Peer: consensus.PeerEndpoint{Listen: "127.0.0.1:0"}},
		Protocol: "QRFT", Version: 2, QueueLength: 64, Log: slog.New(slog.DiscardHandler),
	}
	for _, change := range changes {
		change(&cfg)
	}
	tr, err := Listen(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(tr.Close)
	return tr
}

func member(id uint64, address string) consensus.Member {
	return consensus.Member{ReplicaID: id, Address: address}
}

func membersOf(transports ...*Transport) (m Membership) {
	for _, tr := range transports {
		m.Members = append(m.Members, member(tr.self, tr.Address()))
	}
	return m
}

// recorder is a group whose handler passes everything to channels. Receive blocks until the test takes the message.
type recorder struct {
	*Link
	bodies                     chan []byte
	unreachable, gone, removed chan uint64
	stream                     func(header json.RawMessage, content io.Reader) error
}

func open(t *testing.T, tr *Transport, group consensus.GroupID, m Membership, hints ...consensus.Member) *recorder {
	t.Helper()
	return openStreams(t, tr, consensus.GroupSpec{ID: group, Members: hints}, m, nil)
}

func openStreams(t *testing.T, tr *Transport, spec consensus.GroupSpec, m Membership, stream func(json.RawMessage, io.Reader) error) *recorder {
	t.Helper()
	r := &recorder{
		bodies: make(chan []byte), stream: stream,
		unreachable: make(chan uint64, 1), gone: make(chan uint64, 1), removed: make(chan uint64, 1),
	}
	var err error
	if r.Link, err = tr.Open(spec, r); err != nil {
		t.Fatal(err)
	}
	r.SetMembers(m)
	return r
}

func (r *recorder) Receive(ctx context.Context, _ uint64, body []byte) error {
	if string(body) == "malformed" {
		return errFrame
	}
	select {
	case r.bodies <- body:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (r *recorder) ReceiveStream(_ context.Context, _ uint64, header json.RawMessage, content io.Reader) error {
	return r.stream(header, content)
}

func (r *recorder) Unreachable(peer uint64) { offer(r.unreachable, peer) }
func (r *recorder) Gone(peer uint64)        { offer(r.gone, peer) }
func (r *recorder) Removed(_, index uint64) { offer(r.removed, index) }

func (r *recorder) expect(t *testing.T, want string) {
	t.Helper()
	if got := next(t, "the message "+want, r.bodies); string(got) != want {
		t.Fatalf("got the message %q, want %q", got, want)
	}
}

func offer(c chan<- uint64, v uint64) {
	select {
	case c <- v:
	default:
	}
}

// connect opens a raw connection and returns the transport's answer to h.
func connect(t *testing.T, tr *Transport, h hello) (net.Conn, error) {
	t.Helper()
	conn, err := net.Dial("tcp", tr.Address())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(patience))
	if err := testProtocol.writeHello(conn, h); err != nil {
		t.Fatal(err)
	}
	return conn, testProtocol.readAnswer(conn, tr.self)
}

// visit opens a raw message connection from replica 2.
func visit(t *testing.T, tr *Transport) net.Conn {
	t.Helper()
	conn, err := connect(t, tr, hello{messageConn, 2, tr.self, "test", ""})
	if err != nil {
		t.Fatal(err)
	}
	return conn
}

func frame(t testing.TB, group consensus.GroupID, body string) []byte {
	t.Helper()
	b, err := appendFrame(nil, group, Bytes(body))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// refusing is an address at which nothing listens. No test can be given this port.
const refusing = "127.0.0.1:0"
