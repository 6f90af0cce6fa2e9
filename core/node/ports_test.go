package node_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/test/must"
)

func TestPorts(t *testing.T) {
	const (
		three  = "cluster: {peers: {1: '127.0.0.1:7001', 2: '127.0.0.1:7002', 3: '127.0.0.1:7003'}}\n"
		common = "9092 clients always|9644 admin always"
		topics = "7601 topics etcd-raft topics|7701 topics hashicorp-raft topics|"
	)
	plugin := "{external: {path: /bin/plugin, sha256: " + strings.Repeat("a", 64) + "}}"
	for _, tt := range []struct{ name, file, want, unusable string }{
		{name: "a single node", file: "node: {id: 1}", want: common},
		{
			name: "a cluster", file: three,
			want: "7001 cluster always|7101 metadata etcd-raft always|7301 metadata hashicorp-raft switch|" + topics + common,
		},
		{
			name: "solo, which others can join", file: "cluster: {bind: '127.0.0.1:7001'}\nconsensus: {backend: solo}",
			want: "7001 cluster always|7201 metadata etcd-raft switch|7301 metadata hashicorp-raft switch|" + topics + common,
		},
		{
			name: "an observer", file: "cluster: {join: true, bind: '127.0.0.1:7001', peers: {2: '127.0.0.1:7002'}}\nconsensus: {role: observer}",
			want: "7001 cluster always|7101 metadata etcd-raft voter|7301 metadata hashicorp-raft switch|" + topics + common,
		},
		{
			name: "ports of the operator's choice",
			file: three + "consensus: {backends: {hashicorp-raft: {peer: {listen: '127.0.0.1:6000'}, topics: {listen: '127.0.0.1:6001'}}}}",
			want: "6000 metadata hashicorp-raft switch|6001 topics hashicorp-raft topics|7001 cluster always|7101 metadata etcd-raft always|" +
				"7601 topics etcd-raft topics|" + common,
		},
		{
			name: "a plugin, which another may replace", file: three + "consensus: {backend: a, backends: {a: " + plugin + "}}",
			want: "7001 cluster always|7101 metadata a always|7201 metadata etcd-raft switch|7301 metadata hashicorp-raft switch|7401 metadata a switch|" +
				topics + "7801 topics a topics|" + common,
		},
		{
			name: "more plugins than default ports", file: three + fmt.Sprintf("consensus: {backends: {a: %s, b: %[1]s, c: %[1]s, d: %[1]s}}", plugin),
			want: "7001 cluster always|7101 metadata etcd-raft always|7301 metadata hashicorp-raft switch|" +
				"7401 metadata a switch|7401 metadata b switch|7401 metadata c switch|7401 metadata d switch|" +
				"7501 metadata a switch|7501 metadata b switch|7501 metadata c switch|7501 metadata d switch|" +
				topics + "7801 topics a topics|7901 topics b topics|8001 topics c topics|" + common,
			unusable: "d has no port for topics",
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			path := filepath.Join(dir, "node.yaml")
			if err := os.WriteFile(path, []byte(tt.file), 0o600); err != nil {
				t.Fatal(err)
			}
			cfg, err := configs.Load(configs.Source{Path: path})
			if err != nil {
				t.Fatal(err)
			}
			cfg.Node.DataDir = filepath.Join(dir, "data")
			ports, unusable, err := node.Ports(cfg)
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, p := range ports {
				got = append(got, strings.Join(strings.Fields(fmt.Sprintln(p.Port, p.Purpose, p.Backend, p.Use)), " "))
			}
			if want := strings.Split(tt.want, "|"); !slices.Equal(got, want) {
				t.Errorf("got  %q\nwant %q", got, want)
			}
			if (len(unusable) > 0) != (tt.unusable != "") || !strings.Contains(fmt.Sprint(unusable), tt.unusable) {
				t.Errorf("unusable: got %v, want %q", unusable, tt.unusable)
			}
			if _, err := os.Stat(cfg.Node.DataDir); err == nil {
				t.Error("the data directory was created")
			}
		})
	}
}

func TestPortsAtTheEndOfASwitch(t *testing.T) {
	cfg, err := configs.Load(configs.Source{Env: []string{"QUORATE_CLUSTER__BIND=127.0.0.1:7001", "QUORATE_NODE__DATA_DIR=" + t.TempDir()}})
	must.NoError(t, err)
	dir, err := datadir.Open(cfg.Node.DataDir, node.Identity(cfg))
	must.NoError(t, err)
	defer dir.Close()
	must.NoError(t, dir.SetReplica(datadir.Replica{ID: 1, Origin: datadir.Bootstrapped, State: datadir.ReplicaSettled}))
	old, next := backendswitch.Generation{Backend: "etcd-raft"}, backendswitch.Generation{Number: 1, Backend: "hashicorp-raft"}
	cfg.Consensus.Backend = next.Backend
	for _, step := range []struct {
		state backendswitch.State
		want  string
	}{
		{backendswitch.State{Current: old, Next: &next, Highest: 1}, "7101 always false|7301 always false"},
		{backendswitch.State{Current: next, Previous: &old, Highest: 1}, "7101 switch true|7301 always false"},
		{backendswitch.State{Current: next, Highest: 1}, "7101 switch false|7301 always false"},
	} {
		must.NoError(t, dir.SetGenerations(step.state))
		ports, _, err := node.Ports(cfg)
		must.NoError(t, err)
		var got []string
		for _, p := range ports {
			if p.Purpose == "metadata" {
				got = append(got, fmt.Sprintf("%d %s %t", p.Port, p.Use, p.Retiring))
			}
		}
		if strings.Join(got, "|") != step.want {
			t.Errorf("got %q, want %q", got, step.want)
		}
	}
}
