//go:build integration

package cluster

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/executable"
	"github.com/quorate/quorate/test/must"
)

// coordinatorPartitions is the size of the topics of offsets and of transactions.
const coordinatorPartitions = 4

// backends lists the two interchangeable backends. With -plugin, the first is that plugin.
var backends = []string{"etcd-raft", "hashicorp-raft"}

var binary string

// scratch is a directory for executables, removed at the end.
var scratch string

var keep = flag.String("keep", "", "keep the data and logs of failed clusters in this directory; empty discards them")

var onBackend = flag.Bool("topics", false, "replicate all topics with the cluster's first backend instead of in-sync replicas")

var pluginPath = flag.String("plugin", "", "the `PATH` of an external plugin to test beside etcd-raft, under its file's name; \"fixed\" is the puppet of that kind, and \"omnipaxos\" the example")

// pluginSections holds the section of the plugin, which every cluster gets.
var pluginSections = map[string]lab.Section{}

// usePlugin makes the plugin at path the first backend.
func usePlugin(path string) (err error) {
	name, section := filepath.Base(path), lab.Section{}
	switch path {
	case fixed:
		section.Path, err = buildPuppet()
		section.Args = []string{name, fixed, filepath.Join(scratch, "no-orders")}
	case "omnipaxos":
		section.Path, err = buildOmniPaxos()
	default:
		section.Path, err = filepath.Abs(path)
	}
	backends, pluginSections[name] = []string{name, "etcd-raft"}, section
	return err
}

func buildOmniPaxos() (string, error) {
	if out, err := exec.Command("make", "-C", "../..", "omnipaxos").CombinedOutput(); err != nil {
		return "", fmt.Errorf("build Omni-Paxos, which needs cargo: %w\n%s", err, out)
	}
	return filepath.Abs("../../bin/omnipaxos")
}

func TestMain(m *testing.M) {
	flag.Parse()
	prepare()
	executable.MainWithDir(&binary, &scratch, func() int {
		if *pluginPath != "" {
			if err := usePlugin(*pluginPath); err != nil {
				fmt.Fprintln(os.Stderr, err)
				return 1
			}
		}
		return m.Run()
	})
}

// prepare runs before anything else, because it may start the program again in another network namespace.
var prepare = func() {}

// forEachBackend runs a test on every backend, each on its own three nodes.
func forEachBackend(t *testing.T, test func(t *testing.T, c *lab.Cluster)) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) { test(t, start(t, lab.Options{Backend: backend, Nodes: 3})) })
	}
}

// start starts a cluster that ends with the test; if the test failed, the nodes'
// logs are shown.
func start(t *testing.T, opts lab.Options) *lab.Cluster {
	t.Helper()
	c := newCluster(t, opts)
	must.NoError(t, c.Start(within(t, time.Minute)))
	return c
}

// newCluster is like start, but starts no node.
func newCluster(t *testing.T, opts lab.Options) *lab.Cluster {
	t.Helper()
	opts.Binary, opts.Dir = binary, clusterDir(t)
	if *onBackend {
		opts.Replication = opts.Backend
	}
	settings := map[string]any{
		"default.replication.factor":       opts.Nodes,
		"min.insync.replicas":              min(2, opts.Nodes),
		"offsets.topic.num.partitions":     coordinatorPartitions,
		"offsets.topic.replication.factor": opts.Nodes,
	}
	maps.Copy(settings, opts.Kafka)
	opts.Kafka = settings
	sections := maps.Clone(pluginSections)
	maps.Copy(sections, opts.Sections)
	opts.Sections = sections
	c, err := lab.New(opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.Logs(60))
		}
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	return c
}

// awaitReplicated waits until the topics are on their mechanisms, and their replicas hold the same bytes. All nodes must
// be up, and the producers must have stopped.
func awaitReplicated(ctx context.Context, t *testing.T, c *lab.Cluster, topics ...string) {
	t.Helper()
	must.NoError(t, c.AwaitSettled(ctx, topics...))
	must.NoError(t, c.AwaitSameLogs(ctx, topics...))
}

// clusterDir returns a directory that is removed with the test, unless failures are kept.
func clusterDir(t *testing.T) string {
	t.Helper()
	if *keep == "" {
		return t.TempDir()
	}
	//nolint:usetesting // the kept directory must outlive the test
	dir, err := os.MkdirTemp(*keep, strings.ReplaceAll(t.Name(), "/", "-")+"-")
	must.NoError(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("kept: %s", dir)
		} else if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return dir
}

// within returns a context for a test step that should take at most d. It ends before go test's own timeout, so that a
// test that hangs says what it waited for.
func within(t *testing.T, d time.Duration) context.Context {
	t.Helper()
	d *= lab.Slack
	if deadline, ok := t.Deadline(); ok {
		d = min(d, time.Until(deadline)-5*time.Second)
	}
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}
