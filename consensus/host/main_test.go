package host

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk"
	"github.com/quorate/quorate/test/must"
)

// TestMain is also the entry point of the tests' child processes: the plugin, and a host to be killed.
func TestMain(m *testing.M) {
	if len(os.Args) > 2 && os.Args[1] == "plugin" && os.Args[2] == "serve" {
		sdk.Serve(&fileBackend{}, sdk.WithLockWait(50*time.Millisecond))
	}
	if len(os.Args) > 2 && os.Args[1] == "host" {
		runHost(os.Args[2], os.Args[3:])
	}
	goleak.VerifyTestMain(m)
}

// runHost runs a host on dir until it is killed, and prints the plugin's pid.
func runHost(dir string, launcher []string) {
	spec := specIn(dir)
	if len(launcher) > 0 {
		spec = externalIn(dir, launcher[0])
	}
	h, err := Launch(context.Background(), spec, discard())
	if err != nil {
		fmt.Fprintln(os.Stdout, err)
		os.Exit(1)
	}
	fmt.Fprintln(os.Stdout, h.Health().PID)
	if err := h.Run(context.Background()); err != nil {
		os.Exit(1)
	}
}

func discard() *slog.Logger { return slog.New(slog.DiscardHandler) }

// impatient returns supervision settings with short timeouts.
func impatient() Supervision {
	s := DefaultSupervision()
	s.HealthInterval, s.HealthTimeout = 50*time.Millisecond, time.Second
	s.BackoffMin, s.BackoffMax = 10*time.Millisecond, 50*time.Millisecond
	s.DumpGrace, s.LockWait = 100*time.Millisecond, 100*time.Millisecond
	s.HangAfter = 500 * time.Millisecond
	s.CrashLimit = 100
	return s
}

// patientWithDeaths is for tests of why a process ended. Three impatient health checks can fail before its exit is noticed.
func patientWithDeaths(s Spec) Spec {
	s.Supervision.HealthMisses = 1000
	return s
}

func specIn(dir string) Spec {
	data := dir + "/data"
	if err := os.MkdirAll(data, 0o700); err != nil {
		panic(err)
	}
	return Spec{
		Name: "file", RunDir: dir + "/run", Supervision: impatient(),
		Start:  consensus.StartConfig{ClusterID: "c1", ReplicaID: 7, BrokerID: 7, DataDir: data, Timing: consensus.DefaultTiming()},
		Groups: []consensus.GroupSpec{{ID: consensus.Metadata, Name: "metadata", Mode: consensus.OpenBootstrap}},
	}
}

// externalIn is like specIn for a launcher, which finds the plugin's executable in $PLUGIN and dir in $DIR.
func externalIn(dir, launcher string) Spec {
	self, err := os.Executable()
	if err != nil {
		panic(err)
	}
	s := specIn(dir)
	s.Name, s.Path, s.Env = External, launcher, map[string]string{"PLUGIN": self, "DIR": dir, "GORACE": "atexit_sleep_ms=0"}
	s.Supervision.StartTimeout, s.Supervision.HealthTimeout = 2*time.Minute, time.Minute
	return s
}

// launched is a host under test and the result of its Run.
type launched struct {
	*Host
	stop  context.CancelFunc
	ended chan error
}

func launch(t *testing.T, spec Spec) *launched {
	t.Helper()
	return launchLogging(t, spec, slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelDebug})))
}

func launchLogging(t *testing.T, spec Spec, log *slog.Logger) *launched {
	t.Helper()
	h, err := Launch(t.Context(), spec, log)
	if err != nil {
		t.Fatalf("launch: %v", err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	l := &launched{Host: h, stop: cancel, ended: make(chan error, 1)}
	done := make(chan struct{})
	go func() {
		defer close(done)
		l.ended <- h.Run(ctx)
	}()
	t.Cleanup(func() {
		cancel()
		<-done
	})
	return l
}

// leader waits until this replica leads, in a term above after.
func leader(t *testing.T, c consensus.Client, after uint64) consensus.Leadership {
	t.Helper()
	var l consensus.Leadership
	must.Eventually(t, "leadership", func() bool {
		l, _ = c.LeaderFor(consensus.Metadata)
		return l.Role == consensus.LeaderReady && l.Term > after
	})
	return l
}

func propose(t *testing.T, c consensus.Client, term, sequence uint64, data string) consensus.Result {
	t.Helper()
	return c.Propose(t.Context(), consensus.Proposal{Group: consensus.Metadata, Term: term, Sequence: sequence, Data: []byte(data)})
}

func options(t *testing.T, v any) json.RawMessage {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return b
}
