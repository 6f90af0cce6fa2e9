package node

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/core/node/certreload"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/replication/loglet"
	"github.com/quorate/quorate/plugins/solo"
)

// nodeFromFile returns a single node on free ports whose config file ends with settings.
func nodeFromFile(t *testing.T, settings string, opts Options) *Node {
	t.Helper()
	path := filepath.Join(t.TempDir(), "quorate.yaml")
	if err := os.WriteFile(path, []byte("consensus: {backend: solo}\n"+settings), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg, err := configs.Load(configs.Source{Path: path, Env: []string{"QUORATE_NODE__DATA_DIR=" + t.TempDir()}})
	if err != nil {
		t.Fatal(err)
	}
	cfg.Listeners[0].Bind, cfg.Admin.Bind = "127.0.0.1:0", "127.0.0.1:0"
	n, err := New(cfg, opts, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func TestKafkaSectionReachesTheBroker(t *testing.T) {
	const file = `kafka:
  log.roll.ms: 5000
  num.partitions: 3000
  offset.metadata.max.bytes: 77
  offsets.retention.check.interval.ms: 7000
  quorate.replication: etcd-raft
`
	c := nodeFromFile(t, file, Options{}).broker
	for _, tt := range []struct {
		name      string
		got, want any
	}{
		{"log.roll.ms", c.Static["log.roll.ms"], "5000"},
		{"log.segment.bytes, which the file does not set", c.Static["log.segment.bytes"], ""},
		{"quorate.replication", c.Static["quorate.replication"], "etcd-raft"},
		{"num.partitions", c.Controller.NumPartitions, int32(3000)},
		{"offset.metadata.max.bytes", c.Group.MaxOffsetMetadataBytes, 77},
		{"offsets.retention.check.interval.ms", c.Group.OffsetsRetentionCheckInterval, 7 * time.Second},
		{"leader.imbalance.check.interval.seconds, by default", c.Controller.LeaderBalanceInterval, 5 * time.Minute},
	} {
		if tt.got != tt.want {
			t.Errorf("%s: got %v, want %v", tt.name, tt.got, tt.want)
		}
	}
}

func TestLimitsForTopicsReachTheBroker(t *testing.T) {
	cfg, want := configs.Dev(), loglet.DefaultConfig()
	for range 2 {
		n, err := New(cfg, Options{}, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		if got := n.broker.Loglets; !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
		cfg.Consensus.Topics = configs.Topics{CheckpointBytes: 1 << 20, CheckpointInterval: time.Second, MaxLagTime: time.Minute, MaxLagBytes: 1 << 25}
		want.CheckpointBytes, want.CheckpointInterval, want.MaxLagTime, want.MaxLagBytes = 1<<20, time.Second, time.Minute, 1<<25
	}
}

func TestHangupReloadsCertificates(t *testing.T) {
	files := certreload.Files{Cert: filepath.Join(t.TempDir(), "cert.pem")}
	if err := os.WriteFile(files.Cert, []byte("new"), 0o600); err != nil {
		t.Fatal(err)
	}
	hangups, reloaded := make(chan os.Signal, 1), make(chan struct{})
	n := nodeFromFile(t, "", Options{Hangups: hangups})
	n.certs = certreload.NewWatcher(time.Hour, n.log) // so only the signal can cause a reload
	n.certs.Add("listener", files, certreload.Material{Cert: []byte("old")}, func(context.Context, certreload.Material) error {
		close(reloaded)
		return nil
	})
	if err := n.broker.Admin.Listen(); err != nil {
		t.Fatal(err)
	}
	err := n.withAdmin(t.Context(), func(context.Context) error {
		hangups <- syscall.SIGHUP
		select {
		case <-reloaded:
			return nil
		case <-time.After(time.Minute):
			return errors.New("the certificate was not reloaded after SIGHUP")
		}
	})
	if err != nil {
		t.Error(err)
	}
}

// Like VirtualBox's shared folders, /proc fails the fsync of a directory with EINVAL.
func TestStartRefusesUnsyncedDirectories(t *testing.T) {
	for _, allowed := range []bool{false, true} {
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		defer stop()
		n := nodeFromFile(t, "kafka: {wal.dir: /proc/self}\n", Options{InProcess: solo.New()})
		n.cfg.Node.AllowUnsynced = allowed
		err := n.Run(ctx) // if allowed, it fails later, because no file can be created there
		if refused := err != nil && strings.Contains(err.Error(), "node/allow_unsynced: true"); refused == allowed {
			t.Errorf("with allow_unsynced %t: got %v", allowed, err)
		}
	}
}
