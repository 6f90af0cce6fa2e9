package datadir_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/test/must"
)

var (
	onEtcd  = datadir.Identity{ClusterID: "prod", NodeID: 1, Backend: "etcd-raft"}
	settled = datadir.Replica{ID: 1, Origin: datadir.Bootstrapped, State: datadir.ReplicaSettled}
	zero    = backendswitch.Generation{Backend: "etcd-raft"}
	one     = backendswitch.Generation{Number: 1, Backend: "toy", Members: []consensus.Member{{ReplicaID: 7, BrokerID: 1, Address: "a:1", Role: consensus.Voter}}}
	two     = backendswitch.Generation{Number: 2, Backend: "toy"}
	three   = backendswitch.Generation{Number: 3, Backend: "etcd-raft"}
)

// founded returns a locked directory with the log of generation 0.
func founded(t *testing.T) *datadir.Dir {
	t.Helper()
	d, err := datadir.Open(t.TempDir(), onEtcd)
	must.NoError(t, err)
	t.Cleanup(func() { d.Close() })
	fillLog(t, d, "etcd-raft")
	must.NoError(t, d.SetReplica(settled))
	return d
}

func fillLog(t *testing.T, d *datadir.Dir, name string) {
	t.Helper()
	must.NoError(t, os.MkdirAll(filepath.Join(d.Path, "consensus", name, "group-1"), 0o700))
}

func wantLogs(t *testing.T, d *datadir.Dir, want string) {
	t.Helper()
	entries, err := os.ReadDir(filepath.Join(d.Path, "consensus"))
	must.NoError(t, err)
	var names []string
	for _, e := range entries {
		names = append(names, regexp.MustCompile(`before-\d+`).ReplaceAllString(e.Name(), "before"))
	}
	if got := strings.Join(names, " "); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func meta(t *testing.T, d *datadir.Dir) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(d.Path, "meta.properties"))
	must.NoError(t, err)
	return string(content)
}

func TestGenerationsAreRecorded(t *testing.T) {
	d := founded(t)
	before := meta(t, d)
	must.NoError(t, d.SetGenerations(backendswitch.State{Current: zero}))
	if got := meta(t, d); got != before || !strings.Contains(got, "version=1\n") {
		t.Errorf("a node that never switched has\n%s\nwant\n%s", got, before)
	}

	s := backendswitch.State{Current: one, Previous: &zero, Highest: 1}
	must.NoError(t, d.SetGenerations(backendswitch.State{Current: zero, Next: &one, Highest: 1}))
	fillLog(t, d, "toy@1")
	must.NoError(t, d.SetGenerations(s))
	must.NoError(t, d.SetReplica(settled)) // keeps the generations
	const want = `version=2
cluster.id=prod
node.id=1
quorate.backend=toy
quorate.generations={"current":{"number":1,"backend":"toy","members":[{"replica":7,"node":1,"address":"a:1","role":1}]},"previous":{"number":0,"backend":"etcd-raft"},"highest":1,"first":"etcd-raft"}
quorate.replica.id=1
`
	if got := meta(t, d); !strings.Contains(got, want) {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	must.NoError(t, d.Close())

	again, err := datadir.Open(d.Path, onEtcd)
	must.NoError(t, err)
	defer again.Close()
	got, err := datadir.GenerationsOf(d.Path)
	must.NoError(t, err)
	if diff := cmp.Diff(s, got.State); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestTidy(t *testing.T) {
	d := founded(t)
	const foreign = "copy@1 "
	fillLog(t, d, "copy@1")
	fillLog(t, d, "toy@2") // from before a restore
	for _, step := range []struct {
		state        backendswitch.State
		create, want string
	}{
		{backendswitch.State{Current: zero, Next: &one, Highest: 1}, "toy@1", "etcd-raft toy@1 toy@2"},
		{backendswitch.State{Current: zero, Highest: 1}, "", "etcd-raft toy@2"},
		{backendswitch.State{Current: zero, Next: &two, Highest: 2}, "toy@2", "etcd-raft toy@2 toy@2.before"},
		{backendswitch.State{Current: two, Previous: &zero, Highest: 2}, "", "etcd-raft toy@2 toy@2.before"},
		{backendswitch.State{Current: two, Highest: 2}, "", "etcd-raft.retired toy@2 toy@2.before"},
		{backendswitch.State{Current: two, Next: &three, Highest: 3}, "etcd-raft@3", "etcd-raft.retired etcd-raft@3 toy@2 toy@2.before"},
		{backendswitch.State{Current: three, Previous: &two, Highest: 3}, "", "etcd-raft.retired etcd-raft@3 toy@2 toy@2.before"},
		{backendswitch.State{Current: three, Highest: 3}, "", "etcd-raft@3 toy@2.before toy@2.retired"},
	} {
		must.NoError(t, d.SetGenerations(step.state))
		if step.create != "" {
			fillLog(t, d, step.create)
		}
		must.NoError(t, d.Close()) // what is left to do survives a crash
		var err error
		d, err = datadir.Open(d.Path, onEtcd)
		must.NoError(t, err)
		must.NoError(t, d.Tidy())
		must.NoError(t, d.Tidy())
		wantLogs(t, d, foreign+step.want)
	}
	must.NoError(t, d.Close())
}

func TestBackendAtStart(t *testing.T) {
	other := onEtcd
	other.Backend = "solo"
	opens := func(path string) string {
		t.Helper()
		predicted, err := datadir.GenerationsAtStart(path, other)
		must.NoError(t, err)
		must.NoError(t, datadir.Check(path, other))
		d, err := datadir.Open(path, other)
		must.NoError(t, err)
		defer d.Close()
		g, err := datadir.GenerationsOf(path)
		must.NoError(t, err)
		return predicted.Current.Backend + " " + g.Current.Backend + " " + g.First
	}
	d := founded(t)
	must.NoError(t, d.Close())
	if got := opens(d.Path); got != "etcd-raft etcd-raft etcd-raft" {
		t.Errorf("a directory with a log: got %s", got)
	}
	must.NoError(t, os.WriteFile(filepath.Join(d.Path, "consensus", "solo.import"), nil, 0o600))
	if err := datadir.Check(d.Path, other); err == nil || !strings.Contains(err.Error(), "in the middle of an import into solo") {
		t.Errorf("an interrupted import: got %v", err)
	}

	d, err := datadir.Open(t.TempDir(), onEtcd)
	must.NoError(t, err)
	must.NoError(t, d.SetReplica(datadir.Replica{ID: 1, Origin: datadir.Bootstrapped, State: datadir.ReplicaNew}))
	must.NoError(t, d.Close())
	if got := opens(d.Path); got != "solo solo solo" {
		t.Errorf("a directory whose first start failed: got %s", got)
	}
}

func TestJoinerTakesTheClustersGeneration(t *testing.T) {
	d, err := datadir.Open(t.TempDir(), onEtcd)
	must.NoError(t, err)
	defer d.Close()
	if err := d.SetGenerations(backendswitch.State{Current: backendswitch.Generation{Backend: "../wal"}}); err == nil {
		t.Error("a backend's name may lead out of consensus/")
	}
	must.NoError(t, d.SetGenerations(backendswitch.State{Current: two, Highest: 2}))
	if g, err := datadir.GenerationsOf(d.Path); err != nil || g.First != "toy" || g.Current.Number != 2 {
		t.Errorf("got %+v, %v, want generation 2 of toy as the first", g, err)
	}
}

// A rejoin, like a restore and a recovery, starts the record of generations again.
func TestRetiredLogIsNotForgotten(t *testing.T) {
	d := founded(t)
	must.NoError(t, d.SetGenerations(backendswitch.State{Current: zero, Next: &one, Highest: 1}))
	fillLog(t, d, "toy@1")
	must.NoError(t, d.SetGenerations(backendswitch.State{Current: one, Highest: 1}))
	must.NoError(t, d.Tidy())
	wantLogs(t, d, "etcd-raft.retired toy@1")
	_, err := d.SetAsideLogs()
	must.NoError(t, err)
	wantLogs(t, d, "etcd-raft.retired.before toy@1.before")
}
