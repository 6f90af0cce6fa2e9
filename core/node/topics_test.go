package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest/ports"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/node/certificates"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/replication/loglet"
	"github.com/quorate/quorate/plugins/etcdraft"
	"github.com/quorate/quorate/plugins/hashicorpraft"
	"github.com/quorate/quorate/plugins/solo"
)

var builtIn = map[string]func() consensus.Backend{"solo": solo.New, "etcd-raft": etcdraft.New, "hashicorp-raft": hashicorpraft.New}

// topicsOf returns the topics of an observer with this file, without a broker.
func (s *site) topicsOf(file string) *topics {
	s.write(file)
	cfg, err := s.load()
	s.must(err)
	dir, err := datadir.Open(s.data(), Identity(cfg))
	s.must(err)
	s.must(dir.SetReplica(datadir.Replica{ID: 7, Origin: datadir.Joined, State: datadir.ReplicaObserver}))
	log := slog.New(slog.NewTextHandler(s, nil))
	b := &backends{choice: newChoice(cfg), dir: dir, certs: certificates.NewWatcher(certificates.Interval, log), log: log}
	t := newTopics(b, builtIn)
	stop := s.background(t.keepOffers)
	s.stop = func() {
		stop()
		dir.Close()
	}
	return t
}

// background runs f until the result is called, or the test ends.
func (s *site) background(f func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- f(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			s.t.Error(err)
		}
	})
	s.t.Cleanup(stop)
	return stop
}

func (s *site) reloadTopics(t *topics, file string) {
	s.write(file)
	cfg, err := s.load()
	s.must(err)
	t.choice.take(cfg)
}

// awaitOffer waits until a backend's address, or why it is unable, contains want. "none" stands for no offer.
func (s *site) awaitOffer(t *topics, backend, want string) {
	s.t.Helper()
	s.await(backend+": "+want, func() bool {
		all, _ := t.Offers()
		i := slices.IndexFunc(all, func(o metadata.Offer) bool { return o.Backend == backend })
		switch {
		case i < 0:
			return all != nil && want == "none"
		case all[i].Unable != "":
			return strings.Contains("unable: "+all[i].Unable, want)
		}
		return all[i].Address == want && all[i].MaxGroups > 1
	})
}

func (s *site) launchTopics(t *topics, backend string) (_ loglet.Backend, stop func()) {
	s.t.Helper()
	b, err := t.Launch(s.t.Context(), backend)
	s.must(err)
	return b, s.background(b.Run)
}

func TestOffersFollowTheFile(t *testing.T) {
	s := newSite(t)
	const cluster = `cluster: {bind: "127.0.0.1:7001"}` + "\n" // nothing is bound
	sections := func(more string) string {
		return cluster + "consensus: {backends: {Multi: {external: " + s.plugin("multi", "multi") + "}, " + more + "}}"
	}
	topics := s.topicsOf(sections("toy: {external: " + s.plugin("toy", "toy") + "}"))
	for backend, want := range map[string]string{
		"etcd-raft": "127.0.0.1:7601", "hashicorp-raft": "127.0.0.1:7701", "multi": "127.0.0.1:7801",
		"solo": "several groups", "toy": "several groups", "external": "none",
	} {
		s.awaitOffer(topics, backend, want)
	}
	if _, err := os.Stat(filepath.Join(s.data(), "consensus")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("offers alone have created a directory: %v", err)
	}

	s.reloadTopics(topics, sections(`a: {external: `+s.plugin("a", "multi")+`}, etcd-raft: {options: {log_cache: 1}},
  hashicorp-raft: {topics: {listen: "127.0.0.1:7000"}}, gone: {external: `+strings.Replace(s.plugin("toy", "toy"), "/toy", "/missing", 1)+"}"))
	for backend, want := range map[string]string{
		"a": "127.0.0.1:7901", "multi": "127.0.0.1:7801", "hashicorp-raft": "127.0.0.1:7000", "toy": "none",
		"etcd-raft": "unable: consensus/backends/etcd-raft/options/log_cache", "gone": "does not exist",
	} {
		s.awaitOffer(topics, backend, want)
	}
}

func TestTopicsOutliveTheirSection(t *testing.T) {
	s := newSite(t)
	section := func(file, plugin string) string {
		return "consensus: {backends: {mine: {external: " + s.plugin(file, plugin) + "}}}"
	}
	topics := s.topicsOf(section("first", "multi"))
	s.must(topics.dir.Observe("second"))
	b, stop := s.launchTopics(topics, "mine")
	s.must(b.OpenGroup(t.Context(), consensus.GroupSpec{
		ID: 2, Name: "loglet", Mode: consensus.OpenBootstrap, Members: []consensus.Member{{ReplicaID: 7, BrokerID: 1, Address: "127.0.0.1:0", Role: consensus.Voter}},
	}))
	if _, err := topics.Launch(t.Context(), "mine"); err == nil {
		t.Error("a backend was launched twice")
	}
	stop()
	dir, err := datadir.TopicsDirOf(s.data(), "mine")
	s.must(err)
	owner, err := os.ReadFile(filepath.Join(dir.Data(), "META.json"))
	s.must(err)
	if got := strings.Join(strings.Fields(string(owner)), ""); !strings.Contains(got, `"cluster_id":"quorate#second@topics","replica_id":7`) {
		t.Errorf("the data belongs to %s, want replica 7 of the observed incarnation", got)
	}

	for _, tt := range []struct{ file, offer string }{
		{section("second", "multi-2"), `is now the plugin "multi-2", but this node still has topics on "multi"`},
		{"node: {id: 1}", "none"},
	} {
		s.stop()
		topics = s.topicsOf(tt.file)
		s.awaitOffer(topics, "mine", tt.offer)
		b, stop = s.launchTopics(topics, "mine")
		if groups, err := topics.Groups("mine"); err != nil || len(groups) != 1 || groups[0].ID != 2 || b.Describe().Backend != "multi" {
			t.Errorf("got the groups %v, %v of %s, want group 2 of the first plugin", groups, err, b.Describe().Backend)
		}
		stop()
	}

	if stored, err := topics.Stored(); err != nil || !slices.Equal(stored, []string{"mine"}) {
		t.Errorf("got %v, %v, want the data of mine", stored, err)
	}
	s.must(topics.Discard("mine"))
	s.awaitFiles("")
	s.stop()
	if _, err := s.topicsOf("node: {id: 1}").Launch(t.Context(), "mine"); err == nil || !strings.Contains(err.Error(), "restore its section") {
		t.Errorf("got %v for a backend that nothing defines", err)
	}
	s.stop()
}

func TestTopicsKeepTheirAddressWhileTheyRun(t *testing.T) {
	s := newSite(t)
	reserved, err := ports.Reserve(1)
	s.must(err)
	t.Cleanup(func() { s.must(reserved.Release()) })
	taken, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", reserved.Numbers[0]))
	s.must(err)
	defer taken.Close()
	file := func(listen any, more string) string {
		return fmt.Sprintf("consensus: {backends: {mine: {topics: {listen: %q}, external: %s}, %s}}", listen, s.plugin("multi", "multi"), more)
	}
	topics := s.topicsOf(file(taken.Addr(), ""))
	defer s.stop()
	s.awaitOffer(topics, "mine", taken.Addr().String())
	s.must(taken.Close())
	_, stop := s.launchTopics(topics, "mine")
	s.reloadTopics(topics, file("127.0.0.1:7000", "etcd-raft: {options: {a: 1}}"))
	s.awaitOffer(topics, "etcd-raft", "unable")
	s.awaitOffer(topics, "mine", taken.Addr().String())
	stop()
	s.awaitOffer(topics, "mine", "127.0.0.1:7000")
}
