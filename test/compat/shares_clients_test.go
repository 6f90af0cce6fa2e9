//go:build integration

package compat

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/test/must"
)

// shareClient is a client library. A scenario drives its consumers with these commands, which are answered with "ok" or
// with "error NAME":
//
//	open BROKERS GROUP TOPIC implicit|explicit batch_optimized|record_limit RECORDS
//	poll MILLISECONDS, answered with "OFFSET DELIVERIES VALUE;" for each record
//	ack OFFSET accept|release|reject|renew
//	commit
//	unsubscribe
//	subscribe
//	close
type shareClient interface {
	connect(*scene) remote
	// connectDoomed returns a consumer that kill ends without a word to the broker.
	connectDoomed(*scene) (_ remote, kill func())
}

// remote runs a command and returns its answer.
type remote func(words ...any) string

// shareProgram is the command line of a program that prints a port, and takes commands on each connection to it.
type shareProgram []string

func pythonShares(t *testing.T) shareProgram {
	need(t, "python3", "apt-get install python3 python3-venv")
	dir, script := t.TempDir(), filepath.Join("testdata", "clients", "shares.py")
	python := filepath.Join(dir, "bin", "python")
	install(t, "python3", "-m", "venv", dir)
	install(t, python, "-m", "pip", "install", "-q", "--no-compile", "confluent-kafka==2.16.2")
	return shareProgram{python, script}
}

type shareProcess struct {
	program shareProgram
	addr    string
	kill    func()
}

// start runs the program until it is killed or the test ends.
func (p shareProgram) start(t *testing.T) *shareProcess {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.Command(p[0], p[1:]...)
	cmd.Stderr = &stderr
	stdout, err := cmd.StdoutPipe()
	must.NoError(t, err)
	must.NoError(t, cmd.Start())
	kill := sync.OnceFunc(func() {
		_ = cmd.Process.Kill() // it may have failed
		_ = cmd.Wait()         // killed
	})
	t.Cleanup(func() {
		kill()
		if t.Failed() {
			t.Logf("%s:\n%s", p[0], stderr.Bytes()[max(0, stderr.Len()-20_000):])
		}
	})
	var port int
	_, err = fmt.Fscanln(stdout, &port)
	must.NoError(t, err)
	return &shareProcess{p, fmt.Sprint("127.0.0.1:", port), kill}
}

func (p *shareProcess) connect(s *scene) remote {
	conn := s.dial(p.addr)
	answers := bufio.NewReader(conn)
	return func(words ...any) string {
		s.t.Helper()
		_, sendErr := fmt.Fprintln(conn, words...)
		answer, err := answers.ReadString('\n')
		if err := errors.Join(sendErr, err); err != nil {
			s.t.Fatalf("%v after %q: %v", words, s.transcript, err)
		}
		return strings.TrimSpace(answer)
	}
}

func (p *shareProcess) connectDoomed(s *scene) (remote, func()) {
	own := p.program.start(s.t)
	return own.connect(s), own.kill
}

// dial returns a connection that lasts as long as the scene.
func (s *scene) dial(addr string) net.Conn {
	conn, err := net.Dial("tcp", addr)
	must.NoError(s.t, err)
	s.t.Cleanup(func() { conn.Close() })
	deadline, _ := s.ctx.Deadline()
	must.NoError(s.t, conn.SetDeadline(deadline.Add(5*time.Second))) // the scene's own error says more
	return conn
}

type franzShares struct{}

func (f franzShares) connect(s *scene) remote {
	r, _ := f.connectDoomed(s)
	return r
}

func (franzShares) connectDoomed(s *scene) (remote, func()) {
	alive, kill := context.WithCancel(context.Background())
	s.t.Cleanup(kill)
	m := &franzMember{scene: s, alive: alive, held: map[string]*kgo.Record{}}
	return func(words ...any) string {
		answer, err := m.run(strings.Fields(fmt.Sprintln(words...)))
		if refusal := new(kerr.Error); errors.As(err, &refusal) {
			return "error " + refusal.Message
		}
		must.NoError(s.t, err)
		return answer
	}, kill
}

type franzMember struct {
	scene  *scene
	alive  context.Context // its end cuts the connections
	client *kgo.Client
	held   map[string]*kgo.Record // by offset

	mu     sync.Mutex
	ackErr error
}

var franzAcks = map[string]kgo.AckStatus{"accept": kgo.AckAccept, "release": kgo.AckRelease, "reject": kgo.AckReject, "renew": kgo.AckRenew}

func (m *franzMember) run(words []string) (answer string, err error) {
	switch words[0] {
	case "open":
		err = m.open(words[4] == "explicit", words[5] == "record_limit", words[6])
	case "poll":
		return m.poll(words[1])
	case "ack":
		m.held[words[1]].Ack(franzAcks[words[2]])
	case "commit":
		err = m.client.FlushAcks(m.scene.ctx)
		m.mu.Lock()
		defer m.mu.Unlock()
		err, m.ackErr = errors.Join(err, m.ackErr), nil
	case "unsubscribe":
		m.client.PurgeTopicsFromConsuming(m.scene.name)
	case "subscribe":
		m.client.AddConsumeTopics(m.scene.name)
	case "close":
		m.client.Close()
	default:
		err = fmt.Errorf("unknown command %q", words)
	}
	return "ok", err
}

func (m *franzMember) open(explicit, exact bool, records string) error {
	limit, err := strconv.ParseInt(records, 10, 32)
	if err != nil {
		return err
	}
	s := m.scene
	opts := []kgo.Opt{
		kgo.SeedBrokers(s.brokers...), kgo.ShareGroup(s.name), kgo.ConsumeTopics(s.name), kgo.ShareMaxRecords(int32(limit)),
		kgo.FetchMaxWait(200 * time.Millisecond), kgo.MetadataMinAge(100 * time.Millisecond), kgo.Dialer(m.dial),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.ackErr = errors.Join(m.ackErr, results.Error())
		}),
	}
	if explicit { // fetching ahead would make it a matter of timing which member gets a record
		opts = append(opts, kgo.MaxConcurrentFetches(0))
	}
	if exact {
		opts = append(opts, kgo.ShareMaxRecordsStrict())
	}
	if m.client, err = kgo.NewClient(opts...); err == nil {
		s.t.Cleanup(m.client.Close)
	}
	return err
}

func (m *franzMember) dial(_ context.Context, network, addr string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(m.alive, network, addr)
	if err == nil {
		context.AfterFunc(m.alive, func() { conn.Close() })
	}
	return conn, err
}

func (m *franzMember) poll(millis string) (string, error) {
	wait, err := time.ParseDuration(millis + "ms")
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(m.scene.ctx, wait)
	defer cancel()
	fetches := m.client.PollFetches(ctx)
	if err := fetches.Err(); err != nil && !errors.Is(err, ctx.Err()) {
		return "", err
	}
	var line strings.Builder
	for _, r := range fetches.Records() {
		m.held[fmt.Sprint(r.Offset)] = r
		fmt.Fprintf(&line, "%d %d %s;", r.Offset, r.DeliveryCount(), r.Value)
	}
	return line.String(), nil
}
