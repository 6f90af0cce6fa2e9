//go:build integration

package upgrade

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/consensus/consensustest/ports"
	"github.com/quorate/quorate/test/must"
)

// The samples of the second release start with their own config files and hold everything that
// testdata/README.md lists.
func TestSecondReleaseSamples(t *testing.T) {
	eachSample(t, secondRelease, 8, func(t *testing.T, binary, _, archive string) {
		s := startSample(t, binary, archive)
		if *record {
			recordContents(t, s.Cluster, archive)
			return
		}
		s.checkAll(within(t, time.Minute), t, archive, 3)
	})
}

// eachSample runs a subtest for each of a release's samples, with this version's binary or, to record, the release's.
//
// Samples of several nodes need their original ports, which are in their Raft logs. They therefore
// run before the parallel tests, which might reserve those ports.
func eachSample(t *testing.T, release string, count int, test func(t *testing.T, binary, name, archive string)) {
	binary := current
	if *record {
		binary = released(t, release)
	}
	for name, archive := range samplesOf(t, release, count) {
		t.Run(name, func(t *testing.T) {
			if !strings.Contains(name, "-three-") && !strings.Contains(name, "-four-") {
				t.Parallel()
			}
			test(t, binary, name, archive)
		})
	}
	t.Parallel()
}

// checkAll checks what the samples have held since the second release.
func (s sample) checkAll(ctx context.Context, t *testing.T, archive string, level int16) {
	t.Helper()
	s.checkGroups(ctx, t) // first, because the member's session expires
	s.checkTransactions(ctx, t)
	s.checkUsers(ctx, t)
	s.checkSettings(ctx, t)
	levels(ctx, t, s.Cluster, level)

	s.hurryCleaner(ctx, t)
	openTwice(t, s.Cluster, recorded(t, archive))
	s.connect(t) // the restarts have closed every connection, and a request for metadata tries only a few
	s.checkLedger(ctx, t)
	s.checkUsers(ctx, t)
}

// sample is a running cluster on data of the second release or a later one.
type sample struct {
	*lab.Cluster
	killed bool
	login  string // node 1's listener with SCRAM
	admin  *kadm.Client

	otherTopics, otherACLs []string // besides those of the second release
}

func startSample(t *testing.T, binary, archive string) sample {
	t.Helper()
	s := unpackSample(t, binary, archive)
	s.start(t)
	return s
}

// goneSource is the address of the mirror source in the samples since the fourth release. Nothing may listen there.
const goneSource = "127.0.0.1:25109"

func unpackSample(t *testing.T, binary, archive string) sample {
	t.Helper()
	s := sample{killed: strings.Contains(archive, "-killed"), login: "127.0.0.1:25401"}
	opts := lab.Options{Binary: binary, Nodes: 1, Flags: []string{
		"--set", "kafka/log.cleaner.backoff.ms=100", "--set", "kafka/group.initial.rebalance.delay.ms=0",
	}}
	if !strings.Contains(archive, secondRelease) { // compaction waits for a loglet's checkpoint
		opts.Flags = append(opts.Flags, "--set", "consensus/topics/checkpoint_interval=200ms")
	}
	bases := []int{25000, 25100, 25200, 25300, 25400}
	if strings.Contains(archive, "-three-") {
		opts.Nodes = 3
	} else if strings.Contains(archive, "-four-") {
		opts.Nodes, bases = 4, []int{25000, 25100, 25210, 25310, 25400, 25410, 25510, 25810, 25910}
	}
	s.Cluster = cluster(t, opts)
	moved := strings.NewReplacer()
	if n := s.Node(1); opts.Nodes == 1 {
		reserved, err := ports.Reserve(2)
		must.NoError(t, err)
		t.Cleanup(func() { must.NoError(t, reserved.Release()) })
		s.login = fmt.Sprint("127.0.0.1:", reserved.Numbers[0])
		moved = strings.NewReplacer("127.0.0.1:25001", n.Admin, "127.0.0.1:25101", n.Client, "127.0.0.1:25401", s.login,
			goneSource, fmt.Sprint("127.0.0.1:", reserved.Numbers[1]))
	} else {
		wantFree(t, goneSource)
		for _, n := range s.Nodes() {
			useOriginalPorts(t, n, bases)
		}
	}
	extract(t, archive, s.Node(1))
	if slices.Contains([]string{fourthRelease, fifthRelease, sixthRelease}, filepath.Base(filepath.Dir(archive))) {
		s.Env = append(s.Env, "QUORATE_TIERING__URL=file://"+filepath.Join(s.Node(1).Dir, "objects"))
	}
	for _, n := range s.Nodes() {
		n.Dir = s.Node(1).Dir // the files name the data directories relative to it
		config, err := os.ReadFile(filepath.Join(n.Dir, fmt.Sprint(n.ID, ".yaml")))
		must.NoError(t, err)
		must.NoError(t, os.WriteFile(n.ConfigFile(), []byte(moved.Replace(string(config))), 0o644))
	}
	return s
}

func (s *sample) start(t *testing.T) {
	t.Helper()
	must.NoError(t, s.Start(within(t, time.Minute)))
	s.connect(t)
}

// connect gives the sample a new admin client.
func (s *sample) connect(t *testing.T) {
	t.Helper()
	client, err := lab.Client(s.Bootstrap()...)
	must.NoError(t, err)
	t.Cleanup(client.Close)
	s.admin = kadm.NewClient(client)
}

// useOriginalPorts gives a node the addresses in its sample: its id added to each base. They must be free, or the sample's
// nodes would connect to another program. Package ports gives them to no other test.
func useOriginalPorts(t *testing.T, n *lab.Node, bases []int) {
	t.Helper()
	known := []*string{&n.Admin, &n.Client, &n.Broker, &n.Raft}
	for i, base := range bases {
		address := fmt.Sprint("127.0.0.1:", base+n.ID)
		if i < len(known) {
			*known[i] = address
		}
		wantFree(t, address)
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

// wantLines compares two sets of lines.
func wantLines(t *testing.T, what string, got []string, want ...string) {
	t.Helper()
	if diff := cmp.Diff(slices.Sorted(slices.Values(want)), slices.Sorted(slices.Values(got))); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func (s sample) checkGroups(ctx context.Context, t *testing.T) {
	t.Helper()
	for group, want := range map[string][3]int64{"readers": {2000, 1500, 500}, "modern": {100, 200, 300}} {
		offsets, err := s.admin.FetchOffsets(ctx, group)
		must.NoError(t, errors.Join(err, offsets.Error()))
		for p, want := range want {
			if got, _ := offsets.Lookup("orders", int32(p)); got.At != want || got.Metadata != group {
				t.Errorf("group %s, orders-%d: got offset %d with metadata %q, want %d and the group's name", group, p, got.At, got.Metadata, want)
			}
		}
	}
	classic, err := s.admin.ListGroupsByType(ctx, []string{"classic"})
	must.NoError(t, err)
	wantLines(t, "classic groups", classic.Groups(), "readers")
	described, err := s.admin.DescribeConsumerGroups(ctx, "modern")
	must.NoError(t, errors.Join(err, described.Error()))
	if members := described["modern"].Members; len(members) > 1 || (len(members) == 1) != s.killed {
		t.Errorf("group modern has %d members, want one if the node was killed and none otherwise", len(members))
	}
}

func (s sample) checkUsers(ctx context.Context, t *testing.T) {
	t.Helper()
	topicsSeenBy := func(user sasl.Mechanism) ([]string, error) {
		client, err := kgo.NewClient(kgo.SeedBrokers(s.login), kgo.SASL(user))
		must.NoError(t, err)
		defer client.Close()
		topics, err := kadm.NewClient(client).ListTopics(ctx)
		return topics.Names(), err
	}
	topics, err := topicsSeenBy(scram.Auth{User: "alice", Pass: "sample-password"}.AsSha512Mechanism())
	must.NoError(t, err)
	wantLines(t, "topics that alice sees", topics, "orders")
	topics, err = topicsSeenBy(scram.Auth{User: "bob", Pass: "sample-password"}.AsSha256Mechanism())
	must.NoError(t, err)
	wantLines(t, "topics that bob sees", topics, append(s.otherTopics, "orders", "table")...)
	if _, err := topicsSeenBy(scram.Auth{User: "bob", Pass: "another"}.AsSha256Mechanism()); !errors.Is(err, kerr.SaslAuthenticationFailed) {
		t.Errorf("log in with a wrong password: got %v, want %v", err, kerr.SaslAuthenticationFailed)
	}

	all := kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Operations().Allow().AllowHosts().Deny().DenyHosts()
	results, err := s.admin.DescribeACLs(ctx, all)
	must.NoError(t, err)
	var acls []string
	for _, r := range results {
		must.NoError(t, r.Err)
		for _, a := range r.Described {
			acls = append(acls, fmt.Sprintf("%s %s from %s: %s %s %s %s", a.Permission, a.Principal, a.Host, a.Operation, a.Pattern, a.Type, a.Name))
		}
	}
	wantLines(t, "ACLs", acls, append(s.otherACLs,
		"ALLOW User:alice from *: READ LITERAL TOPIC orders",
		"ALLOW User:alice from *: READ PREFIXED GROUP app-",
		"ALLOW User:bob from *: ALL LITERAL TOPIC *",
		"DENY User:bob from 127.0.0.1: ALL LITERAL TOPIC ledger")...)

	entities, err := s.admin.DescribeClientQuotas(ctx, false, nil)
	must.NoError(t, err)
	var quotas []string
	for _, e := range entities {
		for _, v := range e.Values {
			quotas = append(quotas, fmt.Sprintf("%s %s=%.0f", e.Entity, v.Key, v.Value))
		}
	}
	wantLines(t, "quotas", quotas, "{user=alice} producer_byte_rate=1048576")
}

func (s sample) checkSettings(ctx context.Context, t *testing.T) {
	t.Helper()
	for _, n := range s.Nodes() {
		brokers, err := s.admin.DescribeBrokerConfigs(ctx, int32(n.ID))
		must.NoError(t, err)
		must.NoError(t, brokers[0].Err)
		var got []string
		for _, c := range brokers[0].Configs {
			switch c.Source {
			case kmsg.ConfigSourceDynamicDefaultBrokerConfig:
				got = append(got, "all: "+c.Key+"="+c.MaybeValue())
			case kmsg.ConfigSourceDynamicBrokerConfig:
				got = append(got, "own: "+c.Key+"="+c.MaybeValue())
			}
		}
		want := []string{"all: message.max.bytes=2000000"}
		if n.ID == 1 {
			want = append(want, "own: log.cleaner.backoff.ms=20000")
		}
		wantLines(t, fmt.Sprint("settings of broker ", n.ID), got, want...)
	}
}

// hurryCleaner removes broker 1's own back-off, so that the short one from the command line applies.
func (s sample) hurryCleaner(ctx context.Context, t *testing.T) {
	t.Helper()
	altered, err := s.admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: "log.cleaner.backoff.ms"}}, 1)
	must.NoError(t, err)
	must.NoError(t, altered[0].Err)
}
