package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/quorate/quorate/cmd/internal/plugincatalog"
	"github.com/quorate/quorate/cmd/internal/server"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/node/backend"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/test/must"
)

// Any config that validates must start. Every setting is tried with values around all limits, and each accepted value
// must yield a broker and a running backend. With delayed goroutines, that many starts take over ten minutes.
//
//test:omit flakes
func TestValidConfigsStart(t *testing.T) {
	previous := slog.Default() // backends log hundreds of starts there
	slog.SetDefault(slog.New(slog.DiscardHandler))
	t.Cleanup(func() { slog.SetDefault(previous) })
	entries, err := configs.Explain(configs.Source{})
	if err != nil {
		t.Fatal(err)
	}
	for _, backend := range []string{"solo", "etcd-raft", "hashicorp-raft"} {
		t.Run(backend, func(t *testing.T) {
			t.Parallel()
			accepted := 0
			for _, e := range entries {
				if e.Key == "node/data_dir" {
					continue // it would create directories in the source tree
				}
				if backend != "solo" && !strings.HasPrefix(e.Key, "consensus/timing/") && !strings.HasPrefix(e.Key, "consensus/log/") {
					continue // the setting behaves the same with every backend
				}
				for _, value := range around(e.Value) {
					if startsIfValid(t, backend, e.Key, value) {
						accepted++
					}
				}
			}
			if accepted < 10 {
				t.Errorf("only %d values were accepted; does the test still generate valid values?", accepted)
			}
			for _, option := range optionsOf(t, backend) {
				if !startsIfValid(t, backend, "consensus/options/"+option.name, option.value) {
					t.Errorf("%s=%s was rejected although the schema allows it", option.name, option.value)
				}
			}
		})
	}
}

// around returns replacements for a value: the same type, near the limits.
func around(value string) []string {
	if _, err := strconv.ParseInt(value, 10, 64); err == nil {
		values := []string{"-2", "-1", "0", strconv.Itoa(math.MaxInt32), strconv.Itoa(math.MaxInt64)}
		for n := 1; n <= 1<<40; n *= 1 << 10 {
			values = append(values, strconv.Itoa(n))
		}
		return values
	}
	if _, err := time.ParseDuration(value); err == nil {
		return []string{"0s", "1ns", "1ms", "4ms", "10ms", "200ms", "10s", "2h", "2562047h"}
	}
	return []string{"", " x", "x\ny", "true", "127.0.0.1:0", "127.0.0.1:9092", "x.example:1"}
}

type option struct{ name, value string }

// optionsOf returns a backend's own settings with the ends of their ranges.
func optionsOf(t *testing.T, backend string) (all []option) {
	t.Helper()
	settings, err := plugincatalog.SettingsOf(server.Backends[backend]().Describe().ConfigSchema)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range settings {
		for value := range strings.SplitSeq(strings.ReplaceAll(s.Range, " to ", ", "), ", ") {
			if s.Name == "log_segment_bytes" && value == "1073741824" {
				continue // the whole segment would be zero-filled at startup
			}
			all = append(all, option{s.Name, value})
		}
	}
	return all
}

func startsIfValid(t *testing.T, backend, key, value string) (valid bool) {
	t.Helper()
	flags := pflag.NewFlagSet("test", pflag.ContinueOnError)
	configs.AddFlags(flags)
	set := []string{"--backend=" + backend, "--data-dir=" + t.TempDir(), "--set=consensus/peer/listen=127.0.0.1:0", "--set=" + key + "=" + value}
	if err := flags.Parse(set); err != nil {
		t.Fatal(err)
	}
	cfg, err := configs.Load(configs.Source{Flags: flags})
	if err != nil {
		return false
	}
	diagnostics, err := server.DiagnoseBuiltIn(cfg)
	if err != nil || len(diagnostics) > 0 {
		return false
	}
	if err := start(t.Context(), cfg, key); err != nil {
		t.Errorf("%s, %s=%q is valid, but does not start: %v", backend, key, value, err)
	}
	return true
}

// start does what serve does with a setting, without binding an address for clients or
// starting a process.
func start(ctx context.Context, cfg configs.Config, key string) error {
	log := slog.New(slog.DiscardHandler)
	errBuilt := errors.New("the broker was built")
	n, err := node.New(cfg, node.Options{Listen: func(string) (net.Listener, error) { return nil, errBuilt }}, log)
	if err != nil {
		return err
	}
	if err := n.RunBroker(ctx, broker.MetadataLog{}); !errors.Is(err, errBuilt) {
		return err
	}
	if strings.HasPrefix(key, "kafka/") {
		return nil // only the broker uses Kafka settings
	}
	for range 2 { // the second start must accept what the first one wrote
		dir, err := datadir.Open(cfg.Node.DataDir, node.Identity(cfg))
		if err != nil {
			return err
		}
		if err := dir.Close(); err != nil {
			return err
		}
	}
	spec, err := backend.HostSpec(cfg)
	if err != nil {
		return err
	}
	if err := errors.Join(spec.Supervision.Validate(), os.MkdirAll(spec.Start.DataDir, 0o700)); err != nil {
		return err
	}
	_, stop, err := host.InProcess(ctx, server.Backends[cfg.Consensus.Backend](), spec.Start, spec.Groups)
	if err == nil {
		stop()
	}
	return err
}

// Five of them found the cluster, and the others join.
func TestMorePeersThanTheBackendSupports(t *testing.T) {
	t.Chdir(t.TempDir())
	file := "consensus: { backend: etcd-raft }\ncluster:\n  peers:\n"
	for i := 1; i <= 50; i++ {
		file += fmt.Sprintf("    %d: 127.0.0.1:%d\n", i, 7000+i)
	}
	if err := os.WriteFile("x.yaml", []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg, err := configs.Load(configs.Source{Path: "x.yaml"})
	if err != nil {
		t.Fatal(err)
	}
	if problems, err := server.DiagnoseBuiltIn(cfg); err != nil || len(problems) > 0 {
		t.Errorf("got %v, %v, want no problem", problems, err)
	}
}

// Backend and certificate errors that would stop a start are reported like any other problem, with key and line.
func TestStartupProblemsAreReported(t *testing.T) {
	t.Chdir(t.TempDir())
	must.NoError(t, os.WriteFile("x.pem", []byte("no certificate\n"), 0o600))
	tests := []struct{ name, file, want string }{
		{
			"a lease that the library refuses",
			"consensus:\n  backend: hashicorp-raft\n  timing:\n    leader_lease: 1ms\n",
			"x.yaml:4:19: consensus/timing/leader_lease: 1ms is too short for hashicorp-raft; the minimum is 5ms",
		},
		{
			"an election timeout that is too long",
			"consensus:\n  timing:\n    election_timeout: 2h\n",
			"x.yaml:3:23: consensus/timing/election_timeout: 2h0m0s is too long for etcd-raft; the maximum is 1h0m0s",
		},
		{
			"an election timeout whose multiples overflow",
			"consensus:\n  backend: hashicorp-raft\n  timing:\n    election_timeout: 2562047h\n",
			"x.yaml:4:23: consensus/timing/election_timeout: 2562047h0m0s is too long for hashicorp-raft; the maximum is 87600h0m0s",
		},
		{
			"a file in place of a directory",
			"kafka:\n  wal.dir: x.pem/wal\n",
			"x.yaml:2:12: kafka/wal.dir: x.pem is not a directory",
		},
		{
			"a file that is not a certificate",
			"listeners:\n  - name: a\n    bind: 127.0.0.1:1\n    tls: { cert: x.pem, key: x.pem }\n",
			"x.yaml:4:18: listeners/0/tls: tls: failed to find any PEM data in certificate input",
		},
	}
	for _, tt := range tests {
		must.NoError(t, os.WriteFile("x.yaml", []byte(tt.file), 0o600))
		cfg, err := configs.Load(configs.Source{Path: "x.yaml"})
		must.NoError(t, err)
		diagnostics, err := server.DiagnoseBuiltIn(cfg)
		must.NoError(t, err)
		var got strings.Builder
		if err := server.ReportOptions(cfg, "x.yaml", diagnostics, &got); err == nil || !strings.Contains(got.String(), tt.want) {
			t.Errorf("%s: got %v and\n%s\nwant %s", tt.name, err, got.String(), tt.want)
		}
	}
}
