package backend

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
	"github.com/quorate/quorate/core/node/backend/backendtest"
	"github.com/quorate/quorate/core/node/certreload"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/node/startupcheck"
	"github.com/quorate/quorate/core/replication/loglet"
)

func TestMain(m *testing.M) { backendtest.Main(m) }

// site runs the backends of a node without a broker.
type site struct {
	*backendtest.Site
	stop func()
}

func newSite(t *testing.T) *site { return &site{Site: backendtest.NewSite(t)} }

// topicsOf returns the topics of an observer with this file, without a broker.
func (s *site) topicsOf(file string) *Topics {
	s.WriteConfig(file)
	cfg, err := s.Load()
	s.Must(err)
	dir, err := datadir.Open(s.Data(), startupcheck.Identity(cfg))
	s.Must(err)
	s.Must(dir.SetReplica(datadir.Replica{ID: 7, Origin: datadir.Joined, State: datadir.ReplicaObserver}))
	log := slog.New(slog.NewTextHandler(s, nil))
	t := NewTopics(Launcher{Config: NewConfig(cfg), Dir: dir, Certificates: certreload.NewWatcher(certreload.Interval, log), Log: log, BuiltIn: backendtest.BuiltIn})
	stop := s.background(t.KeepOffers)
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
			s.T.Error(err)
		}
	})
	s.T.Cleanup(stop)
	return stop
}

func (s *site) reloadTopics(t *Topics, file string) {
	s.WriteConfig(file)
	cfg, err := s.Load()
	s.Must(err)
	t.Config.take(cfg)
}

// awaitOffer waits until a backend's address, or why it is unable, contains want. "none" stands for no offer.
func (s *site) awaitOffer(t *Topics, backend, want string) {
	s.T.Helper()
	s.Await(backend+": "+want, func() bool {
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

func (s *site) launchTopics(t *Topics, backend string) (_ loglet.Backend, stop func()) {
	s.T.Helper()
	b, err := t.Launch(s.T.Context(), backend)
	s.Must(err)
	return b, s.background(b.Run)
}

func TestOffersFollowTheFile(t *testing.T) {
	s := newSite(t)
	const cluster = `cluster: {bind: "127.0.0.1:7001"}` + "\n" // nothing is bound
	sections := func(more string) string {
		return cluster + "consensus: {backends: {Multi: {external: " + s.Plugin("multi", "multi") + "}, " + more + "}}"
	}
	topics := s.topicsOf(sections("toy: {external: " + s.Plugin("toy", "toy") + "}"))
	for backend, want := range map[string]string{
		"etcd-raft": "127.0.0.1:7601", "hashicorp-raft": "127.0.0.1:7701", "multi": "127.0.0.1:7801",
		"solo": "several groups", "toy": "several groups", "external": "none",
	} {
		s.awaitOffer(topics, backend, want)
	}
	if _, err := os.Stat(filepath.Join(s.Data(), "consensus")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("offers alone have created a directory: %v", err)
	}

	s.reloadTopics(topics, sections(`a: {external: `+s.Plugin("a", "multi")+`}, etcd-raft: {options: {log_cache: 1}},
  hashicorp-raft: {topics: {listen: "127.0.0.1:7000"}}, gone: {external: `+strings.Replace(s.Plugin("toy", "toy"), "/toy", "/missing", 1)+"}"))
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
		return "consensus: {backends: {mine: {external: " + s.Plugin(file, plugin) + "}}}"
	}
	topics := s.topicsOf(section("first", "multi"))
	s.Must(topics.Dir.Observe("second"))
	b, stop := s.launchTopics(topics, "mine")
	s.Must(b.OpenGroup(t.Context(), consensus.GroupSpec{
		ID: 2, Name: "loglet", Mode: consensus.OpenBootstrap, Members: []consensus.Member{{ReplicaID: 7, BrokerID: 1, Address: "127.0.0.1:0", Role: consensus.Voter}},
	}))
	if _, err := topics.Launch(t.Context(), "mine"); err == nil {
		t.Error("a backend was launched twice")
	}
	stop()
	dir, err := datadir.TopicsDirOf(s.Data(), "mine")
	s.Must(err)
	owner, err := os.ReadFile(filepath.Join(dir.Data(), "META.json"))
	s.Must(err)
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
	s.Must(topics.Discard("mine"))
	s.AwaitFiles("")
	s.stop()
	if _, err := s.topicsOf("node: {id: 1}").Launch(t.Context(), "mine"); err == nil || !strings.Contains(err.Error(), "restore its section") {
		t.Errorf("got %v for a backend that nothing defines", err)
	}
	s.stop()
}

func TestTopicsKeepTheirAddressWhileTheyRun(t *testing.T) {
	s := newSite(t)
	reserved, err := ports.Reserve(1)
	s.Must(err)
	t.Cleanup(func() { s.Must(reserved.Release()) })
	taken, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", reserved.Numbers[0]))
	s.Must(err)
	defer taken.Close()
	file := func(listen any, more string) string {
		return fmt.Sprintf("consensus: {backends: {mine: {topics: {listen: %q}, external: %s}, %s}}", listen, s.Plugin("multi", "multi"), more)
	}
	topics := s.topicsOf(file(taken.Addr(), ""))
	defer s.stop()
	s.awaitOffer(topics, "mine", taken.Addr().String())
	s.Must(taken.Close())
	_, stop := s.launchTopics(topics, "mine")
	s.reloadTopics(topics, file("127.0.0.1:7000", "etcd-raft: {options: {a: 1}}"))
	s.awaitOffer(topics, "etcd-raft", "unable")
	s.awaitOffer(topics, "mine", taken.Addr().String())
	stop()
	s.awaitOffer(topics, "mine", "127.0.0.1:7000")
}
