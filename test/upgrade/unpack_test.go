//go:build integration

package upgrade

import (
	"context"
	"fmt"
	"math"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/lockedfile"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/consensus/consensustest/ports"
	"github.com/quorate/quorate/test/must"
)

// A sample is a cluster on the data directories of a release.
type sample struct {
	*lab.Cluster
	release
	name  string // such as solo-clean
	login string // node 1's listener with SCRAM
	admin *kadm.Client

	lastPromoted int // the last value in the topic promoted
}

func (s *sample) killed() bool { return strings.HasSuffix(s.name, "-killed") }

// nodesIn returns the number of nodes in the sample with a name.
func nodesIn(name string) int {
	switch {
	case strings.Contains(name, "-three-"):
		return 3
	case strings.Contains(name, "-four-"):
		return 4
	}
	return 1
}

// backendIn returns the backend of the sample with a name.
func backendIn(name string) string {
	if family, _, replicated := strings.Cut(name, "-raft"); replicated {
		return family + "-raft"
	}
	return "solo"
}

// unpack returns a stopped cluster of this version on a sample.
func unpack(t *testing.T, r release, name string) *sample {
	t.Helper()
	s := &sample{release: r, name: name, lastPromoted: 100}
	if r.has(withBackups) {
		s.lastPromoted = 101
	}
	opts := lab.Options{Binary: current, Backend: backendIn(name), Nodes: nodesIn(name), Flags: []string{
		"--set", "kafka/log.cleaner.backoff.ms=100", "--set", "kafka/group.initial.rebalance.delay.ms=0",
	}}
	if r.has(withUsers) { // the member of the group modern must outlast the start
		opts.Flags = append(opts.Flags,
			"--set", "kafka/group.consumer.session.timeout.ms=3600000", "--set", "kafka/group.consumer.max.session.timeout.ms=3600000")
	}
	if r.has(withLoglets) { // compaction waits for a loglet's checkpoint
		opts.Flags = append(opts.Flags, "--set", "consensus/topics/checkpoint_interval=200ms")
	}
	if r == withRecords { // these samples run with a generated config file
		opts.Kafka = map[string]any{"log.retention.hours": -1, "offsets.retention.minutes": math.MaxInt32}
		s.Cluster = cluster(t, opts)
		extract(t, r.archive(name), s.Node(1), "data")
		return s
	}

	addresses := strings.NewReplacer()
	if opts.Nodes == 1 {
		s.Cluster = cluster(t, opts)
		addresses = s.useFreePorts(t)
	} else {
		lockOriginalPorts(t) // first, so that the lock is released after the nodes have ended
		s.Cluster = cluster(t, opts)
		s.useOriginalPorts(t)
	}
	dir := s.Node(1).Dir
	extract(t, r.archive(name), s.Node(1))
	if r.has(withTiering) {
		s.Env = append(s.Env, "QUORATE_TIERING__URL=file://"+filepath.Join(dir, "objects"))
	}
	for _, n := range s.Nodes() {
		n.Dir = dir // the files name the data directories relative to it
		config, err := os.ReadFile(filepath.Join(dir, fmt.Sprint(n.ID, ".yaml")))
		must.NoError(t, err)
		must.NoError(t, os.WriteFile(n.ConfigFile(), []byte(addresses.Replace(string(config))), 0o644))
	}
	return s
}

// extract unpacks an archive, or only the given members, into the node's working directory.
func extract(t *testing.T, archive string, n *lab.Node, members ...string) {
	t.Helper()
	if out, err := exec.Command("tar", append([]string{"xJf", archive, "-C", n.Dir}, members...)...).CombinedOutput(); err != nil {
		t.Fatalf("extract %s (tar needs xz, Debian's xz-utils): %v\n%s", archive, err, out)
	}
}

// Addresses in the samples' config files.
const (
	originalLogin = "127.0.0.1:25401"
	goneSource    = "127.0.0.1:25109" // of the mirror; nothing may listen there
)

// useFreePorts returns the changes to a single node's config file that let it run beside other samples.
func (s *sample) useFreePorts(t *testing.T) *strings.Replacer {
	t.Helper()
	reserved, err := ports.Reserve(2)
	must.NoError(t, err)
	t.Cleanup(func() { must.NoError(t, reserved.Release()) })
	s.login = fmt.Sprint("127.0.0.1:", reserved.Numbers[0])
	n, source := s.Node(1), fmt.Sprint("127.0.0.1:", reserved.Numbers[1])
	return strings.NewReplacer("127.0.0.1:25001", n.Admin, "127.0.0.1:25101", n.Client, originalLogin, s.login, goneSource, source)
}

// lockOriginalPorts waits until no other sample of several nodes runs on this machine, and keeps it so until the test
// ends. The tiers gate and dist may run at the same time, in separate processes.
func lockOriginalPorts(t *testing.T) {
	t.Helper()
	unlock, err := lockedfile.MutexAt(filepath.Join(os.TempDir(), fmt.Sprintf("quorate-samples-%d.lock", os.Getuid()))).Lock()
	must.NoError(t, err)
	t.Cleanup(unlock)
}

// useOriginalPorts gives each node the addresses that the sample's Raft logs name: its id added to a base. They must be
// free, or the nodes would connect to another program. Package ports gives them to no other test.
func (s *sample) useOriginalPorts(t *testing.T) {
	t.Helper()
	bases := []int{25000, 25100, 25200, 25300, 25400}
	if s.has(withLoglets) {
		bases = []int{25000, 25100, 25210, 25310, 25400, 25410, 25510, 25810, 25910}
	}
	s.login = originalLogin
	wantFree(t, goneSource)
	for _, n := range s.Nodes() {
		known := []*string{&n.Admin, &n.Client, &n.Broker, &n.Raft}
		for i, base := range bases {
			address := fmt.Sprint("127.0.0.1:", base+n.ID)
			if i < len(known) {
				*known[i] = address
			}
			wantFree(t, address)
		}
	}
}

func wantFree(t *testing.T, address string) {
	t.Helper()
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatalf("the sample needs the port: %v", err)
	}
	must.NoError(t, l.Close())
}

// dataDir returns a node's data directory.
func (s *sample) dataDir(n *lab.Node) string {
	if s.release == withRecords {
		return n.DataDir()
	}
	return filepath.Join(n.Dir, "data", fmt.Sprint(n.ID))
}

// start starts all nodes, and waits until they are ready.
func (s *sample) start(ctx context.Context, t *testing.T) {
	t.Helper()
	must.NoError(t, s.Start(ctx))
	s.connect(t)
}

// connect gives the sample a new admin client. It is needed after a restart, which closes every connection, because a
// request for metadata tries only a few.
func (s *sample) connect(t *testing.T) {
	t.Helper()
	client, err := lab.Client(runningClients(s.Cluster)...)
	must.NoError(t, err)
	t.Cleanup(client.Close)
	s.admin = kadm.NewClient(client)
}

// offline runs a subcommand of quorate consensus on node 1, which must be stopped, and returns its output.
func (s *sample) offline(ctx context.Context, t *testing.T, args ...string) string {
	t.Helper()
	n := s.Node(1)
	cmd := exec.CommandContext(ctx, current, slices.Concat([]string{"consensus"}, args, []string{"--config", n.ConfigFile()})...)
	cmd.Dir, cmd.Env = n.Dir, append(os.Environ(), s.Env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("consensus %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return string(out)
}
