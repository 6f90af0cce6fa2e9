package quoratetest_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/goleak"

	"github.com/quorate/quorate/core/adminclient/logletstatus"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/quoratetest"
	"github.com/quorate/quorate/test/slow"
)

// TestMain checks what all clusters of these tests have left in the process that they ran in.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "plugin" {
		panic("a node has started the test as a plugin")
	}
	var stray bytes.Buffer
	slog.SetDefault(slog.New(slog.NewTextHandler(&stray, &slog.HandlerOptions{Level: slog.LevelDebug})))
	code := m.Run()
	err := goleak.Find()
	if err == nil && stray.Len() > 0 {
		err = fmt.Errorf("the default logger was used:\n%s", &stray)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

var backends = []string{quoratetest.EtcdRaft, quoratetest.HashicorpRaft}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want an error with %q", err, text)
	}
}

// app writes to the topic orders, and remembers what was acknowledged.
type app struct {
	*testing.T
	*quoratetest.Cluster
	ctx      context.Context
	producer *kgo.Client
	written  []string
}

func startApp(t *testing.T, cfg quoratetest.Config) *app {
	t.Helper()
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	t.Cleanup(cancel)
	cfg.Topics = map[string]int{"orders": 1}
	a := &app{T: t, Cluster: quoratetest.Start(t, cfg), ctx: ctx}
	a.producer = a.client(kgo.DefaultProduceTopic("orders"))
	return a
}

func (a *app) client(opts ...kgo.Opt) *kgo.Client {
	a.Helper()
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(a.Addrs()...), kgo.MetadataMinAge(50*time.Millisecond))...)
	must.NoError(a.T, err)
	a.Cleanup(client.Close)
	return client
}

func (a *app) write(value string) {
	a.Helper()
	must.NoError(a.T, a.producer.ProduceSync(a.ctx, kgo.StringRecord(value)).FirstErr())
	a.written = append(a.written, value)
}

func (a *app) leader() *quoratetest.Node {
	a.Helper()
	n, err := a.Leader(a.ctx, "orders", 0)
	must.NoError(a.T, err)
	return n
}

// verify reads the topic through a consumer group.
func (a *app) verify() {
	a.Helper()
	consumer := a.client(kgo.ConsumerGroup("verify"), kgo.ConsumeTopics("orders"))
	var read []string
	for len(read) < len(a.written) {
		fetches := consumer.PollFetches(a.ctx)
		must.NoError(a.T, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { read = append(read, string(r.Value)) })
	}
	if !slices.Equal(read, a.written) {
		a.Errorf("read %.20q, want %.20q", read, a.written)
	}
}

func TestSingleNode(t *testing.T) {
	t.Parallel()
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			var log bytes.Buffer
			a := startApp(t, quoratetest.Config{Backend: backend, Log: &log})
			node := a.Nodes()[0]
			a.write("before")
			must.NoError(t, node.Kill())
			wantError(t, a.WaitReady(a.ctx), "0 of 1 nodes are running")
			must.NoError(t, node.Restart())
			must.NoError(t, a.WaitReady(a.ctx))
			a.write("after")
			a.verify()

			req, err := http.NewRequestWithContext(a.ctx, http.MethodGet, node.AdminURL()+"/readyz", nil)
			must.NoError(t, err)
			req.Close = true
			resp, err := http.DefaultClient.Do(req)
			must.NoError(t, err)
			resp.Body.Close()
			if resp.StatusCode != http.StatusOK {
				t.Errorf("/readyz answers %s", resp.Status)
			}

			must.NoError(t, a.Close())
			wantError(t, node.Restart(), "the cluster is closed")
			if !strings.Contains(log.String(), "backend="+backend) {
				t.Errorf("the log does not name %s:\n%s", backend, &log)
			}
		})
	}
}

// Each fault hits the partition's leader, on in-sync replicas and on the backend.
//
//test:gate /hashicorp-raft
//test:long /etcd-raft
func TestApplicationSurvivesFaults(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cutOff := func(n *quoratetest.Node) error { n.CutOff(); return nil }
	reconnect := func(n *quoratetest.Node) error { n.Reconnect(); return nil }
	faults := []struct {
		name       string
		do, repair func(*quoratetest.Node) error
	}{
		{"stop", (*quoratetest.Node).Stop, (*quoratetest.Node).Restart},
		{"kill", (*quoratetest.Node).Kill, (*quoratetest.Node).Restart},
		{"cut off", cutOff, reconnect},
	}
	for _, backend := range backends {
		for _, mechanism := range []string{"isr", backend} {
			t.Run(backend+"/"+mechanism, func(t *testing.T) {
				a := startApp(t, quoratetest.Config{Nodes: 3, Backend: backend, Settings: map[string]string{"quorate.replication": mechanism}})
				report, err := logletstatus.Ask(a.ctx, a.producer, "orders")
				must.NoError(t, err)
				if now := report.Topics["orders"].Of(0).Now; now != mechanism {
					t.Fatalf("the topic starts on %s", now)
				}
				for _, fault := range faults {
					a.write("before " + fault.name)
					old := a.leader()
					must.NoError(t, fault.do(old))
					a.write("during " + fault.name)
					if a.leader() == old {
						t.Fatalf("node %d still leads after %s", old.ID(), fault.name)
					}
					must.NoError(t, a.WaitReady(a.ctx))
					must.NoError(t, fault.repair(old))
					must.NoError(t, a.WaitReady(a.ctx))
					topics, err := kadm.NewClient(a.client()).ListTopics(a.ctx, "orders")
					must.NoError(t, err)
					if isr := topics["orders"].Partitions[0].ISR; len(isr) != 3 {
						t.Fatalf("the cluster is ready after %s, but the ISR is %v", fault.name, isr)
					}
				}
				a.verify()
			})
		}
	}
}

// The cut must also hold for the backend of a topic, whose leader could otherwise still commit.
//
//test:long
func TestCutOffLeaderAcknowledgesNothing(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			a := startApp(t, quoratetest.Config{Nodes: 3, Backend: backend, Settings: map[string]string{"quorate.replication": backend}})
			a.write("before")
			for _, n := range a.Nodes() {
				n.CutOff()
			}
			a.Nodes()[0].Reconnect() // its links end at nodes that are still cut off
			wantError(t, a.WaitReady(a.ctx), "1 of 3 nodes are running and connected")
			acknowledged := make(chan error, 1)
			a.producer.Produce(a.ctx, kgo.StringRecord("during"), func(_ *kgo.Record, err error) { acknowledged <- err })
			select {
			case err := <-acknowledged:
				t.Fatalf("the write ended without a majority: %v", err)
			case <-time.After(time.Second):
			}
			for _, n := range a.Nodes() {
				n.Reconnect()
			}
			must.NoError(t, <-acknowledged)
			a.written = append(a.written, "during")
			a.verify()
		})
	}
}

// A node that is cut off cannot hand over, and says so if it has tried.
//
//test:long
func TestOnlyStopHandsOver(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, end := range map[string]func(*quoratetest.Node) error{"stop": (*quoratetest.Node).Stop, "kill": (*quoratetest.Node).Kill} {
		t.Run(name, func(t *testing.T) {
			var log bytes.Buffer
			a := startApp(t, quoratetest.Config{Nodes: 3, Backend: quoratetest.HashicorpRaft, Log: &log})
			leader := a.leader()
			leader.CutOff()
			must.NoError(t, end(leader))
			must.NoError(t, a.Close())
			if tried := strings.Contains(log.String(), "stopped without transferring leadership"); tried != (name == "stop") {
				t.Errorf("tried to hand over: %v\n%s", tried, &log)
			}
		})
	}
}

//test:long
func TestRestartOfAllNodes(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			a := startApp(t, quoratetest.Config{Nodes: 3, Backend: backend})
			a.write("before")
			for _, n := range a.Nodes() {
				must.NoError(t, n.Kill())
			}
			for _, n := range a.Nodes() { // stops that interrupt a start
				must.NoError(t, n.Restart())
				must.NoError(t, n.Kill())
			}
			for _, n := range a.Nodes() {
				must.NoError(t, n.Restart())
			}
			must.NoError(t, a.WaitReady(a.ctx))
			a.write("after")
			a.verify()
		})
	}
}

func TestWrongConfig(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	for want, cfg := range map[string]quoratetest.Config{
		"Config.Nodes is 2: use 1, or 3":       {Nodes: 2},
		`Config.Backend is "raft": use "etcd-`: {Backend: "raft"},
		`did you mean "num.partitions"`:        {Settings: map[string]string{"num.partition": "3"}},
		"cannot have 0 partitions":             {Topics: map[string]int{"orders": 0}},
		`create the topic "my orders"`:         {Topics: map[string]int{"my orders": 1}},
	} {
		_, err := quoratetest.New(t.Context(), cfg)
		wantError(t, err, want)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v (%v)", left, err)
	}
}

func TestWrongCalls(t *testing.T) {
	a := startApp(t, quoratetest.Config{})
	_, err := a.Leader(a.ctx, "orders", 1)
	wantError(t, err, `there is no partition 1 of the topic "orders"`)
	wantError(t, a.CreateTopic(a.ctx, "orders", 1), "TOPIC_ALREADY_EXISTS")
	ended, cancel := context.WithCancel(a.ctx)
	cancel()
	if _, err := quoratetest.New(ended, quoratetest.Config{}); !errors.Is(err, context.Canceled) {
		t.Errorf("New with an ended context: %v", err)
	}
}

// outcome is a test whose result is being examined.
type outcome struct {
	testing.TB
	failed  bool
	cleanup func()
	output  strings.Builder
}

func (o *outcome) Cleanup(f func())                { o.cleanup = f }
func (o *outcome) Failed() bool                    { return o.failed }
func (o *outcome) Logf(format string, args ...any) { fmt.Fprintf(&o.output, format, args...) }

func TestOnlyAFailedTestShowsTheLog(t *testing.T) {
	t.Parallel()
	for _, failed := range []bool{false, true} {
		o := &outcome{TB: t, failed: failed}
		quoratetest.Start(o, quoratetest.Config{})
		o.cleanup()
		if output := o.output.String(); failed != strings.Contains(output, "serving clients") {
			t.Errorf("failed: %v, output: %q", failed, output)
		}
	}
}
